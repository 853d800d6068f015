"""``fournines drill observe``: measure any OpenStack cloud with a tenant's credentials."""

from __future__ import annotations

import json
from enum import StrEnum
from pathlib import Path
from typing import Annotated, TypeAlias

import typer

from fournines.cli.drill.jobs import JobClients, JobOption, JobPause, Jobs, Settle, job_options
from fournines.cli.drill.shared import CloudOption, RegionOption, RunsOption, print_result, tell
from fournines.cli.options import Json, duration
from fournines.cluster.notation import Wrong, parse_duration
from fournines.drills.model.outside import RAN_TO_ITS_END, ObserveOptions, Upload
from fournines.drills.model.tenant import TenantOptions, TenantPath
from fournines.errors import FourninesError, Interrupted
from fournines.operations.drill.drilling import RUNS

SHORTEST_INTERVAL_S = 0.1
_RATES, _INSTANCE = "Load", "An instance's network and volume"


class Skip(StrEnum):
    """The client paths that write."""

    IMAGES = "images"
    OBJECTS = "objects"
    VOLUME = "volume"


def _of_instance(flag: str, metavar: str, text: str) -> object:
    return typer.Option(flag, metavar=metavar, rich_help_panel=_INSTANCE, help=text)


_Image: TypeAlias = Annotated[str, _of_instance(
    "--image", "NAME", "Create an instance from this image, with a router, a floating IP and a volume. Its "
                       "security group admits ICMP and SSH from anywhere.")]
_Flavor: TypeAlias = Annotated[str, _of_instance(
    "--flavor", "NAME", "The flavor for --image, and for the jobs' servers. Without a disk, they boot from a "
                        "volume.")]
_SshUser: TypeAlias = Annotated[str, _of_instance(
    "--ssh-user", "USER", "The login name in the instance, with passwordless sudo.")]
_External: TypeAlias = Annotated[str, _of_instance(
    "--external-network", "NAME", "Where its floating IP comes from. Default: public, or else the first.")]
_Network: TypeAlias = Annotated[str, _of_instance(
    "--network", "NAME", "Use this existing network, such as a provider network, for the instance and the "
                         "jobs. No router or floating IP is created: this host must reach its fixed "
                         "addresses.")]
_Server: TypeAlias = Annotated[str, _of_instance(
    "--server", "NAME", "Watch this existing instance instead, at its floating IP or its address on a shared "
                        "or external network.")]
_SshKey: TypeAlias = Annotated[Path | None, _of_instance(
    "--ssh-key", "FILE", "The private key for --server.")]
_Device: TypeAlias = Annotated[str, _of_instance(
    "--volume-device", "PATH", "A blank device in --server to write to. A device with data is refused.")]


def observe(
    cloud: CloudOption = "", region: RegionOption = "",
    within: Annotated[str, typer.Option(
        "--within", metavar="TIME", help="The longest gap that a client may see.")] = "30s",
    during: Annotated[str, typer.Option(
        "--during", metavar="COMMAND",
        help="Watch while this shell command runs. It must succeed, and gets no input.")] = "",
    watch: Annotated[str, typer.Option(
        "--watch", metavar="TIME", help="Watch for this long, such as 15m, and at most 24h.")] = "",
    expect: Annotated[list[str] | None, typer.Option(
        "--expect", metavar="SENTENCE",
        help="An extra check, such as 'at most 0 requests of Nova list fail'. May be repeated.")] = None,
    dry_run: Annotated[bool, typer.Option(
        "--dry-run", help="Log in, print what it would measure and create, and stop.")] = False,
    runs: RunsOption = RUNS, as_json: Json = False,
    junit: Annotated[Path | None, typer.Option(
        "--junit", metavar="FILE", dir_okay=False, help="Also write JUnit XML.")] = None,
    read_only: Annotated[bool, typer.Option(
        "--read-only", rich_help_panel=_RATES, help="Create nothing: only log in and list.")] = False,
    interval: Annotated[str, typer.Option(
        "--interval", metavar="TIME", rich_help_panel=_RATES,
        help="Between two requests to one API. Uploads and logins are rarer. Default: 2s.")] = "",
    slow: Annotated[str, typer.Option(
        "--slow", metavar="TIME", rich_help_panel=_RATES,
        help="A response that takes longer counts as part of a gap.")] = "3s",
    skip: Annotated[list[Skip] | None, typer.Option(
        "--skip", rich_help_panel=_RATES, help="Leave out a path that writes. May be repeated.")] = None,
    image: _Image = "", flavor: _Flavor = "", ssh_user: _SshUser = "", external_network: _External = "",
    network: _Network = "", server: _Server = "", ssh_key: _SshKey = None, volume_device: _Device = "",
    jobs: Jobs = False, job: JobOption = None, settle: Settle = "", job_pause: JobPause = "",
    job_clients: JobClients = None,
) -> int:
    """Measure what a tenant sees of any OpenStack cloud, during an upgrade or while you pull a cable.

    It needs only an ordinary member's `clouds.yaml` or `OS_*` variables, and injects no fault. It prints what
    it will create and its request rate, checks the quota, and deletes everything at the end. After a kill,
    `fournines drill cleanup` does that.

    Without `--during` and `--watch` it runs until Ctrl-C. Type a label and press Enter to mark a moment in
    the report.

    Exit code 0: no gap was longer than `--within`, and nothing was lost. 1: that is broken, or an error.
    2: unknown.

    Examples: `fournines drill observe --os-cloud prod --within 30s --during './upgrade.sh'` ·
    `fournines drill observe --os-cloud prod --watch 15m --read-only`
    """
    from fournines.cli.drill.terminal import watching
    from fournines.console import screen
    from fournines.drills.views.live_view import show_plan
    from fournines.operations.drill import observing

    skipped = {path.value for path in skip or ()}
    instance = TenantOptions(server, ssh_key, ssh_user, volume_device, image, flavor,
                             frozenset({TenantPath.VOLUME} if Skip.VOLUME in skipped else ()))
    options = ObserveOptions(
        duration("--within", within, "1h"), during, duration("--watch", watch, "24h") if watch else None,
        _interval_s(interval), duration("--slow", slow, "1m"), read_only,
        frozenset(upload for upload in Upload if upload in skipped), instance, external_network,
        job_options(jobs, job, settle, job_pause, job_clients), tuple(expect or ()), network)
    if junit is not None and not junit.parent.is_dir():
        raise FourninesError(f"{junit.parent} is not a directory", hint="choose another file for --junit")
    planned = observing.plan_observation(cloud, options, region=region, on_notice=tell)
    if dry_run and as_json:
        print(json.dumps(planned.plan.as_data(), indent=1))
        return 0
    show_plan(screen(stderr=not dry_run), planned.plan)
    if dry_run:
        return 0
    with watching() as terminal:
        result = observing.observe(planned, runs=runs, on_notice=terminal.tell, live=terminal.live,
                                   log_command=terminal.has_table)
    if junit is not None:
        _write_junit(result.folder, junit)
    exit_code = print_result(result, as_json)
    interrupted = any(verdict.question == RAN_TO_ITS_END for verdict in result.verdicts)
    return Interrupted.exit_code if interrupted else exit_code


def _interval_s(typed: str) -> float | None:
    """Unlike other times, it may be below a second."""
    try:
        interval_s = parse_duration(typed) if typed else None
    except Wrong as wrong:
        raise FourninesError(f"--interval {wrong.what}", hint=wrong.instead) from None
    if interval_s is not None and interval_s < SHORTEST_INTERVAL_S:
        raise FourninesError(f"--interval is {typed}", hint="write 100ms or more")
    return interval_s


def _write_junit(folder: Path, file: Path) -> None:
    from fournines.drills.store.reader import read_run
    from fournines.drills.views.junit import junit
    from fournines.drills.views.run_view import run_view
    from fournines.operations.drill.reporting import write_text

    write_text(file, junit([run_view(read_run(folder))]))

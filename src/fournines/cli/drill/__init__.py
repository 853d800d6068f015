"""``fournines drill``: inject a fault and measure what clients see."""

from __future__ import annotations

import io
import json
import sys
from collections.abc import Sequence
from contextlib import redirect_stderr, suppress
from functools import partial
from pathlib import Path
from typing import Annotated, TypeAlias

import typer

from fournines.cli.drill.cleanup import cleanup
from fournines.cli.drill.jobs import JobClients, JobOption, JobPause, Jobs, Settle, job_options
from fournines.cli.drill.observe import observe
from fournines.cli.drill.shared import EXIT_CODES, RunsOption, print_result, tell
from fournines.cli.options import Json, MaybeFile, SshConfig, ViaOption, duration
from fournines.drills.model.jobs import JobOptions
from fournines.drills.model.tenant import TenantOptions, TenantPath
from fournines.errors import FourninesError, Interrupted, Refused
from fournines.operations.connection import Via
from fournines.operations.context import Opened, open_cluster
from fournines.operations.drill import drilling
from fournines.operations.drill.drilling import RUNS

app = typer.Typer(no_args_is_help=True, help="Inject a fault and measure what clients see.")

MOST_TIMES = 1000
_TENANT = "On a cloud with compute nodes"


def who(incomplete: str) -> list[tuple[str, str]]:
    """Shell completions for ``--on``: the roles, and the controllers of the default cluster.

    The shell does not pass the file that was typed. It would display any output, so none is printed.
    """
    from fournines.drills.run.retarget import ROLES

    found = list(ROLES.items())
    with suppress(FourninesError), redirect_stderr(io.StringIO()):   # without a cluster, only the roles
        cluster = open_cluster(None).cluster
        found += [(node.name, f"a controller of {cluster.name}") for node in cluster.controllers]
    return [(str(word), meaning) for word, meaning in found if word.startswith(incomplete)]


YesOption: TypeAlias = Annotated[bool, typer.Option(
    "--yes", help="Inject faults into real hosts without confirmation. A lab never needs it.")]
OnOption: TypeAlias = Annotated[str, typer.Option(
    "--on", metavar="TARGET", autocompletion=who,
    help="Another target: a node's name, or writer, vip-holder, leader, gateway, one, minority, majority or "
         "all.")]
SeedOption: TypeAlias = Annotated[int | None, typer.Option(
    "--seed", min=0, help="Makes the choice of targets repeatable. By default it is random, and printed.")]
WatchOption: TypeAlias = Annotated[str, typer.Option(
    "--watch", metavar="TIME", help="How long the fault lasts, such as 90s. Each drill has a default.")]
_Server: TypeAlias = Annotated[str, typer.Option(
    "--server", metavar="NAME", rich_help_panel=_TENANT,
    help="Watch this existing instance instead of creating one, at its floating IP or its address on a "
         "shared or external network.")]
_SshKey: TypeAlias = Annotated[Path | None, typer.Option(
    "--ssh-key", metavar="FILE", rich_help_panel=_TENANT, help="The private key for --server.")]
_SshUser: TypeAlias = Annotated[str, typer.Option(
    "--ssh-user", metavar="USER", rich_help_panel=_TENANT,
    help="The login name in the instance, with passwordless sudo. Default: guest.")]
_Device: TypeAlias = Annotated[str, typer.Option(
    "--volume-device", metavar="PATH", rich_help_panel=_TENANT,
    help="A blank device in --server to write to, such as /dev/vdb. A device with data is refused.")]
_Image: TypeAlias = Annotated[str, typer.Option(
    "--image", metavar="NAME", rich_help_panel=_TENANT,
    help="The Glance image for new instances. In a lab the default is the lab's guest image.")]
_Flavor: TypeAlias = Annotated[str, typer.Option(
    "--flavor", metavar="NAME", rich_help_panel=_TENANT, help="The flavor for --image.")]
_Skip: TypeAlias = Annotated[list[TenantPath] | None, typer.Option(
    "--skip", rich_help_panel=_TENANT, help="Leave out a client path. May be repeated.")]


@app.command("list")
def listing(as_json: Json = False) -> int:
    """List the drills, the targets for `--on`, and the suites.

    Example: `fournines drill list`
    """
    from fournines.drills.catalog import DRILLS, plain_name

    if as_json:
        print(json.dumps({name: {**drill.as_data(), "plain_name": plain_name(name)}
                          for name, drill in DRILLS.items()}, indent=1))
        return 0
    from fournines.console import screen
    from fournines.drills.catalog.no_fault import no_fault
    from fournines.drills.run.retarget import ROLES
    from fournines.drills.run.suites import SUITES
    from fournines.drills.views.result_view import show_drills, show_no_fault, show_roles, show_suites

    show_drills(screen(), DRILLS.values())
    show_no_fault(screen(), no_fault())
    show_roles(screen(), ROLES)
    show_suites(screen(), SUITES.values())
    return 0


@app.command()
def run(name: Annotated[str, typer.Argument(metavar="NAME", help="A drill from `fournines drill list`.")],
        file: MaybeFile = None, runs: RunsOption = RUNS, on: OnOption = "", seed: SeedOption = None,
        times: Annotated[int, typer.Option(
            "--times", metavar="N", min=1, max=MOST_TIMES,
            help="Run it N times with consecutive seeds, and print a summary.")] = 1,
        watch: WatchOption = "",
        expect: Annotated[list[str] | None, typer.Option(
            "--expect", metavar="SENTENCE",
            help="An extra check, such as 'within 10s every path is served again'. May be repeated.")] = None,
        yes: YesOption = False, as_json: Json = False, via: ViaOption = Via.AUTO,
        ssh_config: SshConfig = None,
        during: Annotated[str, typer.Option(
            "--during", metavar="COMMAND",
            help="Run this shell command here once the fault is injected. The fault stays until it ends, "
                 "for at most 30 minutes, and it must succeed. The drill no-fault has no such limit.")] = "",
        server: _Server = "", ssh_key: _SshKey = None, ssh_user: _SshUser = "", volume_device: _Device = "",
        image: _Image = "", flavor: _Flavor = "", skip: _Skip = None,
        jobs: Jobs = False, job: JobOption = None, settle: Settle = "",
        job_pause: JobPause = "", job_clients: JobClients = None) -> int:
    """Inject a fault while clients work, undo it, and report whether the recovery target was met.

    The run's folder gets a `report.html`. The fault is also undone after Ctrl-C. If the drill is killed, the
    next drill undoes it.

    There are two results. Fault: every client was served again within the target, and nothing was lost.
    Return: the undo interrupted no client for longer than that, and the cluster became healthy.

    Exit code 0: both are kept. 1: one is broken, or an error. 2: one is unknown, for example if the fault
    had no visible effect or the lab host had no idle CPU.

    On real hosts it injects only what the cluster file allows (`drills: {allow: [processes]}`), and asks
    first.

    The recovery target applies to single failures. With several (`--on majority`), every path must recover
    unattended and no acknowledged write may be lost.

    The drill `no-fault` injects nothing. It measures a planned operation, which `--during` runs and which may
    reboot, replace, add or remove nodes.

    With `--times`, the summary has the median, the 95th percentile, the worst gap and the flake rate. Ctrl-C
    undoes the fault and summarizes the completed runs.

    Examples: `fournines drill run power-off-vip-holder` · `fournines drill run kill-broker --times 20` ·
    `fournines drill run kill-keystone --on all` · `fournines drill run power-off-vip-holder --jobs` ·
    `fournines drill run no-fault --during 'fournines apply cluster.yaml'` ·
    `fournines drill run power-off-active-gateway --server web --ssh-key web.key`
    """
    watch_s, chosen_jobs = _watch_s(watch), job_options(jobs, job, settle, job_pause, job_clients)
    selection = drilling.select_drill(name, times=times, on=on, seed=seed, watch_s=watch_s,
                                      expect=expect or (), during=during)
    opened = open_cluster(file)
    tenant = TenantOptions(server, ssh_key, ssh_user, volume_device, image, flavor, frozenset(skip or ()))
    if times > 1:
        return _series(selection, opened, runs, yes, via, ssh_config, tenant, chosen_jobs, as_json)
    result = drilling.run_drill(opened, name, on=on, seed=seed, watch_s=watch_s, expect=expect or (),
                                runs=runs, confirm=yes or partial(_confirm, opened), via=via,
                                ssh_config=ssh_config, on_notice=tell, during=during, tenant=tenant,
                                jobs=chosen_jobs)
    return print_result(result, as_json)


@app.command()
def suite(name: Annotated[str, typer.Argument(
              metavar="SUITE", help="A suite from `fournines drill list`, or a YAML file.")],
          file: MaybeFile = None, runs: RunsOption = RUNS, seed: SeedOption = None, watch: WatchOption = "",
          yes: YesOption = False, as_json: Json = False, via: ViaOption = Via.AUTO,
          ssh_config: SshConfig = None, server: _Server = "", ssh_key: _SshKey = None,
          ssh_user: _SshUser = "", volume_device: _Device = "", image: _Image = "", flavor: _Flavor = "",
          skip: _Skip = None, jobs: Jobs = False, job: JobOption = None, settle: Settle = "",
          job_pause: JobPause = "", job_clients: JobClients = None) -> int:
    """Run a set of drills in turn, and write one summary as HTML and JUnit XML.

    The suite stops if the cluster does not become healthy between two drills. A drill that cannot run here
    counts as unknown, and the suite continues. The exit codes are those of `drill run`.

    A suite file has `suite: nightly` and, under `drills:`, a list of names or of entries such as
    `{drill: kill-keystone, on: ctl2, times: 3, seed: 7}`. `on` takes the values of `drill run --on`.

    Examples: `fournines drill suite smoke` · `fournines drill suite nightly.yaml cluster.yaml`
    """
    from fournines.drills.run.suites import suite_of

    suite_of(name)   # report a wrong suite even if there is no cluster file
    opened = open_cluster(file)
    selection = drilling.select_suite(opened, name, seed=seed, watch_s=_watch_s(watch), on_notice=tell)
    tenant = TenantOptions(server, ssh_key, ssh_user, volume_device, image, flavor, frozenset(skip or ()))
    return _series(selection, opened, runs, yes, via, ssh_config, tenant,
                   job_options(jobs, job, settle, job_pause, job_clients), as_json)


@app.command("random")
def at_random(count: Annotated[int, typer.Argument(metavar="N", min=1, max=MOST_TIMES,
                                                   help="The number of drills.")],
              file: MaybeFile = None, runs: RunsOption = RUNS, seed: SeedOption = None,
              watch: WatchOption = "", yes: YesOption = False, as_json: Json = False,
              via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, server: _Server = "",
              ssh_key: _SshKey = None, ssh_user: _SshUser = "", volume_device: _Device = "",
              image: _Image = "", flavor: _Flavor = "", skip: _Skip = None,
              jobs: Jobs = False, job: JobOption = None, settle: Settle = "",
              job_pause: JobPause = "", job_clients: JobClients = None) -> int:
    """Run drills drawn at random from all that can run here. The same seed draws the same drills.

    Example: `fournines drill random 100 --seed 7`
    """
    opened = open_cluster(file)
    selection = drilling.select_random(opened, count, seed=seed, watch_s=_watch_s(watch), via=via,
                                       on_notice=tell)
    tenant = TenantOptions(server, ssh_key, ssh_user, volume_device, image, flavor, frozenset(skip or ()))
    return _series(selection, opened, runs, yes, via, ssh_config, tenant,
                   job_options(jobs, job, settle, job_pause, job_clients), as_json)


app.command()(observe)
app.command()(cleanup)


def _watch_s(watch: str) -> float | None:
    return duration("--watch", watch, "1h") if watch else None


def _confirm(opened: Opened, names: Sequence[str]) -> bool:
    tell(f"This injects faults into the REAL hosts of {opened.cluster.name}: {', '.join(names)}.")
    if not sys.stdin.isatty():
        raise Refused("cannot ask for confirmation: stdin is not a terminal",
                      hint="give --yes; fournines lab up builds a lab of the same file")
    return typer.confirm("Continue?", err=True)


def _series(selection: drilling.Selection, opened: Opened, runs: Path, yes: bool, via: Via,
            ssh_config: Path | None, tenant: TenantOptions, jobs: JobOptions | None, as_json: bool) -> int:
    series, view = drilling.run_series(opened, selection, runs=runs, confirm=yes or partial(_confirm, opened),
                                       via=via, ssh_config=ssh_config, on_notice=tell, tenant=tenant,
                                       jobs=jobs)
    if as_json:
        print(json.dumps(view.as_data(), indent=1))
    else:
        from fournines.console import screen
        from fournines.drills.views.series_view import show_series

        show_series(screen(), view)
    tell(f"report: {series.folder / 'report.html'}")
    return Interrupted.exit_code if series.interrupted else EXIT_CODES[series.verdict.truth]


def leave_report(folder: Path) -> None:
    """Write a run's HTML report and print its path."""
    drilling.try_report(folder, tell)

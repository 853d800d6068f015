"""``fournines lab``: create a lab on this host, enter its machines, and run clients against it."""

from __future__ import annotations

import asyncio
import contextlib
import json
import subprocess
import sys
import time
from dataclasses import asdict
from ipaddress import IPv4Address
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.bounded import read_limited
from fournines.cli.options import ClusterOption, Json, JsonEvents, MaybeFile, Verbose
from fournines.cluster.topology import SITES
from fournines.errors import FourninesError, LabUnavailable
from fournines.limits import TEXT_BYTES
from fournines.operations.checking import refuse_unsafe
from fournines.operations.connection import Via
from fournines.operations.context import Opened, open_cluster
from fournines.operations.location.lab import InLab
from fournines.operations.location.lab_setup import for_lab, labs_of, leave_notes

if TYPE_CHECKING:
    from fournines.lab.drivers.driver import Machine
    from fournines.lab.events import Event
    from fournines.lab.lab import Lab

app = typer.Typer(no_args_is_help=True, help="Run a cluster as containers or virtual machines on this host.")

MachineName = Annotated[str, typer.Argument(metavar="NODE", help="Name of a node in the cluster file.")]
Command = Annotated[list[str], typer.Argument(metavar="COMMAND...", help="Put -- before it.")]
KeepSettings = Annotated[bool, typer.Option(
    "--keep-settings", help="Substitute nothing: nodes that need disks or KVM run under QEMU.")]
Bare = Annotated[bool, typer.Option("--bare", help=(
    "Give the nodes only a base system. apply installs the packages from a local repository."))]


@app.command()
def check() -> int:
    """Check whether this host can run a lab. Exit code 0 if it can.

    Example: `fournines lab check`
    """
    from fournines.lab.requirements import demand

    try:
        demand()
    except LabUnavailable as problem:
        print(problem.message)
        print(f"hint: {problem.hint}")
        return problem.exit_code
    print("a lab can run here")
    return 0


@app.command()
def image(file: MaybeFile = None, bare: Bare = False, keep_settings: KeepSettings = False) -> int:
    """Build the node image for a cluster file in advance, and print its path.

    This downloads packages and takes a few minutes. All labs share the image until its package list changes.

    Example: `fournines lab image examples/guide-two-node.yaml`
    """
    from fournines.lab.lab import Lab

    opened = for_lab(open_cluster(file), _show_note, keep_settings=keep_settings)
    print(Lab(opened.cluster, progress=_show_progress).make_image(opened.hardware(), bare=bare))
    return 0


@app.command("guest-image")
def guest_image(as_json: Json = False) -> int:
    """Build a small guest image for instances, unless it is cached, and print its path.

    The image is raw and boots in 128 MB. Log in as `guest`, with the instance's key pair.

    Example: `fournines lab run -- openstack image create --file $(fournines lab guest-image) guest`
    """
    from fournines.lab import guest

    path = guest.ensure_guest_image(_show_progress)
    print(json.dumps({"path": str(path), "disk_format": "raw", "user": guest.USER,
                      "min_ram_mb": guest.MIN_RAM_MB}, indent=1) if as_json else path)
    return 0


@app.command()
def up(file: MaybeFile = None,
       machines_only: Annotated[bool, typer.Option("--machines-only", help="Boot without applying.")] = False,
       own_kernel: Annotated[bool, typer.Option("--own-kernel", help=(
           "Run every node under User-Mode Linux, even if no layer needs it."))] = False,
       keep_settings: KeepSettings = False, as_json: JsonEvents = False, bare: Bare = False,
       verbose: Verbose = False) -> int:
    """Boot the cluster file's nodes on this host, and apply the file to them.

    Running machines and a cached image are reused. A failed first boot is rolled back. Nodes are containers.
    One that needs DRBD or a watchdog runs under User-Mode Linux. One that needs KVM, Open vSwitch's kernel
    datapath, disks for Ceph, bonds or VLANs runs under QEMU.

    A file for real servers gets substitutes, such as files for Ceph's disks and emulation for KVM, and a note
    lists them. A file that has a lab's settings is taken as it is.

    A running lab follows the file: a new node gets a machine, and one with other addresses is rebooted with
    them. The machine of a node that has left the file stays until `fournines node remove`. A second site gets
    a lab of its own, with a route to the first. Name its nodes with `--cluster FILE:second`.

    Examples: `fournines lab up examples/three-controllers.yaml` · `fournines lab up --machines-only`
    """
    from fournines.lab.lab import Lab

    opened = open_cluster(file)
    if not machines_only:
        refuse_unsafe(opened)
    sites = [opened.at_site(name, primary=name) for name in SITES] if opened.cluster.sites else [opened]
    for site in sites:
        built = for_lab(site, _show_note, keep_settings=keep_settings, own_kernel=own_kernel)
        state = Lab(built.cluster, progress=_show_progress).up(built.hardware(), own_kernel=own_kernel,
                                                               bare=bare)
        leave_notes(built)
        if machines_only and as_json:
            print(json.dumps(state.as_data(), indent=1))
    if machines_only:
        return 0
    from fournines.cli.sites import on_each_site
    from fournines.cli.work import bring_about

    return on_each_site(opened, lambda site: bring_about(site, Via.LAB, None, as_json=as_json,
                                                         verbose=verbose))


@app.command()
def reinstall(nodes: Annotated[list[str], typer.Argument(metavar="NODE...", help="The nodes to wipe.")],
              cluster: ClusterOption = None, as_json: Json = False) -> int:
    """Cut the nodes' power, and boot them with blank disks and new SSH host keys, as after a disk failure.

    They get the addresses that the cluster file has now. Disks of a SAN keep their data. Nothing is applied.

    Examples: `fournines lab reinstall ctl1` · `fournines lab reinstall ctl1 ctl2 ctl3`
    """
    from fournines.lab.lab import Lab

    lab = Lab(open_cluster(cluster).cluster, progress=_show_progress)
    lab.reinstall(nodes)
    print(json.dumps(lab.status().as_data(), indent=1) if as_json
          else f"reinstalled: {', '.join(dict.fromkeys(nodes))}")
    return 0


def _show_note(note: str) -> None:
    print(f"note: {note}", file=sys.stderr)


def _show_progress(event: Event) -> None:
    """Print progress to standard error. Details appear only on a terminal, on one line that is
    overwritten."""
    if not event.detail:
        print(f"{event.about}: {event.message}", file=sys.stderr)
    elif sys.stderr.isatty():
        print(f"\r\033[K{event.about}: {event.message}", end="\r", file=sys.stderr)


@app.command()
def status(file: MaybeFile = None, as_json: Json = False) -> int:
    """Show the lab's machines with their power state, addresses and links.

    Example: `fournines lab status`
    """
    state = open_lab(open_cluster(file)).status()
    if as_json:
        print(json.dumps(state.as_data(), indent=1))
        return 0
    from fournines.console import screen
    from fournines.report.cluster.lab_view import show_lab

    show_lab(screen(), state)
    return 0


@app.command()
def down(file: MaybeFile = None) -> int:
    """Power off and remove the lab: processes, mounts, namespaces and disks. The image stays.

    This removes the lab that was created from the file, even if the file has changed since.

    Example: `fournines lab down`
    """
    from fournines.lab.paths import Paths
    from fournines.lab.teardown import take_down

    for name in labs_of(file):
        take_down(name, Paths(), _show_progress)
    return 0


@app.command()
def shell(node: MachineName, cluster: ClusterOption = None) -> int:
    """Open a root shell on a node. It works with all links cut.

    Example: `fournines lab shell ctl1`
    """
    return subprocess.run(open_machine(node, cluster).enter_argv(), check=False).returncode


@app.command("exec", context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False})
def execute(node: MachineName, command: Command, cluster: ClusterOption = None) -> int:
    """Run a command on a node as root, and exit with its exit code.

    Example: `fournines lab exec ctl1 -- systemctl status mariadb`
    """
    argv = command[1:] if command[0] == "--" else command
    return subprocess.run(open_machine(node, cluster).enter_argv(argv), check=False).returncode


@app.command("run", context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False})
def run_client(command: Command, cluster: ClusterOption = None) -> int:
    """Run a program of the lab host on the lab's client network, with the admin's OpenStack credentials.

    Node names and the public VIP's FQDN resolve. Proxy variables and your own OS_* variables are removed.
    Standard input and output, signals and the exit code are the program's.

    Examples: `fournines lab run -- openstack image list` · `fournines lab run -- bash`
    """
    from fournines.lab.client import exec_as_client
    from fournines.operations.credentials import admin_environment, has_keystone

    opened = open_cluster(cluster)
    credentials: dict[str, str] = {}
    if InLab(opened.cluster.site_name).is_up and has_keystone(opened):
        try:
            credentials = admin_environment(opened)
        except FourninesError as problem:
            print(f"note: running without credentials: {problem.message}", file=sys.stderr)
    exec_as_client(opened.cluster, command, credentials)


@app.command()
def tempest(
    file: MaybeFile = None,
    regex: Annotated[str, typer.Option("--regex", help="Run only tests whose ID matches.")] = "",
    everything: Annotated[bool, typer.Option("--all", help="Do not restrict to smoke tests.")] = False,
    concurrency: Annotated[int, typer.Option("--concurrency", min=1, help="Parallel workers.")] = 2,
    image: Annotated[Path | None, typer.Option(
        "--guest-image", metavar="FILE", envvar="GUEST_IMAGE", exists=True, dir_okay=False,
        help="Your own raw or qcow2 guest image. It must fit a disk of 1 GB.")] = None,
    ram_mb: Annotated[int, typer.Option("--guest-ram", metavar="MB", envvar="GUEST_RAM", min=64,
                                        help="The memory of the smaller flavor.")] = 128,
    user: Annotated[str, typer.Option("--guest-user", envvar="GUEST_USER",
                                      help="The guest image's SSH account.")] = "guest",
    as_json: Json = False,
    test_list: Annotated[Path | None, typer.Option(
        "--list", metavar="FILE",
        help="Run the tests in this file, one ID per line, instead of the smoke tests.")] = None,
) -> int:
    """Run Tempest's smoke tests for the deployed services against the lab. Exit code 1 if any fails.

    The first run builds an image with the platform's Tempest package. Two flavors and two images stay in the
    cloud for later runs. The last line is `N passed, N failed, N skipped`.

    Examples: `fournines lab tempest` · `fournines lab tempest --regex tempest.scenario` ·
    `fournines lab tempest --list tests.lst`
    """
    from fournines.lab.tempest.config import listed_tests
    from fournines.lab.tempest.runner import Options, run_tempest
    from fournines.operations.credentials import admin_environment

    if test_list and not test_list.is_file():
        raise typer.BadParameter(f"there is no file {test_list}", param_hint="--list")
    try:
        listed = read_limited(test_list, TEXT_BYTES) if test_list else b""
    except OSError as problem:
        raise typer.BadParameter(f"{test_list}: {problem.strerror}", param_hint="--list") from None
    tests = listed_tests(listed.decode("utf-8-sig", errors="replace"))
    if test_list and (regex or everything or not tests):
        raise typer.BadParameter("it cannot be combined with --regex or --all" if tests else
                                 f"{test_list} names no test", param_hint="--list")
    opened = open_cluster(file)
    opened = opened.with_settings(InLab(opened.cluster.site_name).substitute)
    directory = opened.state / "tempest" / time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    results = run_tempest(opened.cluster, admin_environment(opened), directory,
                          Options(regex, not everything, concurrency, image, user, ram_mb, tests),
                          _show_progress)
    if as_json:
        print(json.dumps({**asdict(results), "directory": str(directory)}, indent=1))
    else:
        print(*(f"not found: {name}" for name in results.missing),
              *(f"failed: {name}" for name in results.failed), f"logs: {directory}", results, sep="\n")
    return 1 if results.failed else 0


@app.command()
def console(node: MachineName, lines: Annotated[int, typer.Option("--lines", min=0, help="0 for all.")] = 100,
            cluster: ClusterOption = None) -> int:
    """Show a node's console output, over all its boots.

    Example: `fournines lab console ctl1 --lines 20`
    """
    print(open_machine(node, cluster).console(lines))
    return 0


@app.command()
def forward(
    target: Annotated[str, typer.Argument(metavar="[HOST:]PORT",
                                          help="HOST is a node or an address; the default is the VIP.")],
    local_port: Annotated[int, typer.Option("--local-port", min=0, max=65535,
                                            help="The loopback port; 0 picks a free one.")] = 0,
    cluster: ClusterOption = None,
) -> int:
    """Forward a port on this host's loopback into the lab, until Ctrl-C.

    Examples: `fournines lab forward 5000 --local-port 5000` · `fournines lab forward ctl1:3306`
    """
    from fournines.lab.network.forward import LOOPBACK, Target, forwarded

    opened = open_cluster(cluster)
    fabric = open_lab(opened).fabric.path
    host, _, port = target.rpartition(":")
    where = Target(_address(opened, host), _port(port))

    async def relay() -> None:
        async with forwarded(fabric, where, local_port=local_port) as open_port:
            print(f"forwarding {LOOPBACK}:{open_port} to {where.address}:{where.port} until Ctrl-C",
                  flush=True)
            await asyncio.Event().wait()

    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(relay())
    return 0


def _address(opened: Opened, host: str) -> IPv4Address:
    if not host:
        return opened.cluster.service_vip.address
    with contextlib.suppress(KeyError):
        return opened.cluster.node(host).management
    try:
        return IPv4Address(host)
    except ValueError:
        raise FourninesError(f"{host} is neither a node of the cluster nor an address",
                             hint=f"nodes: {', '.join(node.name for node in opened.cluster.nodes)}") from None


def _port(text: str) -> int:
    if not text.isdecimal() or not 0 < int(text) < 65536:
        raise FourninesError(f"{text!r} is not a port", hint="write a number from 1 to 65535")
    return int(text)


def open_lab(opened: Opened) -> Lab:
    """The lab of a cluster file, whether or not it is up."""
    from fournines.lab.lab import Lab

    return Lab(opened.cluster)


def open_machine(node: str, cluster: ClusterOption) -> Machine:
    """One machine of a running lab."""
    return open_lab(open_cluster(cluster)).machine(node)

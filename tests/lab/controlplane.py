"""A cluster in a lab, operated through the command line."""

from __future__ import annotations

import json
import os
import re
import shlex
import signal
import ssl
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from fournines.cluster.identity import identity_file
from fournines.cluster.secrets import open_store
from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from fournines.engine.environment import wheels
from fournines.errors import CommandFailed
from fournines.lab.drivers.driver import Power
from fournines.lab.lab import Lab
from fournines.lab.paths import Paths
from fournines.layers.ceph.artifacts import OSD_FILE
from fournines.layers.common import tls
from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.journals import save_journals
from lab.saturation import starved_requests
from selection import RELEASES

EXAMPLE = Path(__file__).resolve().parents[2] / "examples" / "three-controllers.yaml"
HEALTHY_TIMEOUT_S = 600.0
DEPLOY_TIMEOUT_S = 7200.0
CLEANUP_TIMEOUT_S = 600.0
_CACHE = str(wheels.cache().parents[1])   # the user's, or each lab would download the wheels again
_COMMAND = Path(sys.executable).with_name("fournines")
Event = dict[str, object]


@dataclass(frozen=True, slots=True)
class Done:
    """The exit code and output of a command."""

    code: int
    out: str
    err: str

    @property
    def data(self) -> dict[str, object]:
        """The JSON that it printed."""
        found = json.loads(self.out)
        assert isinstance(found, dict)
        return found

    @property
    def events(self) -> list[Event]:
        """The events of an apply, one JSON object per line."""
        return [json.loads(line) for line in self.out.splitlines() if line.startswith("{")]


def wait_for_exit(process: subprocess.Popen[str], timeout_s: float) -> Done:
    """Interrupt a command that times out, so that it cleans up and does not run beside the next test."""
    try:
        out, err = process.communicate(timeout=timeout_s)
    except subprocess.TimeoutExpired as expired:
        with process:
            process.send_signal(signal.SIGINT)
            try:
                expired.add_note(process.communicate(timeout=CLEANUP_TIMEOUT_S)[1])
            finally:
                process.kill()
        raise
    return Done(process.returncode, out, err)


@dataclass(frozen=True, slots=True)
class ControlPlane:
    """A copy of a cluster file in its own folder, which is also the commands' home directory."""

    file: Path
    command: Path = _COMMAND

    @property
    def lab(self) -> Lab:
        return Lab(open_cluster(self.file).cluster)

    @property
    def over_ssh(self) -> tuple[str | Path, ...]:
        """The arguments with which a command reaches the nodes as it does real hosts."""
        return (self.file, "--via", "ssh", "--ssh-config", self.lab.ssh_config)

    def secrets(self) -> Mapping[str, str]:
        """The cluster's secrets, by name."""
        opened = open_cluster(self.file)
        return opened.secrets(open_store(opened.state / "secrets.age", identity_file({}, self.file.parent)))

    def tls_context(self) -> ssl.SSLContext:
        """For a client that trusts the cluster's CA."""
        return ssl.create_default_context(cadata=tls.authority(self.secrets()))

    def start(self, *argv: str | Path, within: Sequence[str] = ()) -> subprocess.Popen[str]:
        """Start a command, which the caller must stop. ``within`` is a command prefix."""
        return subprocess.Popen([*within, self.command, *map(str, argv)], cwd=self.file.parent,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                env={**os.environ, "HOME": str(self.file.parent), "XDG_CACHE_HOME": _CACHE})

    def run(self, *argv: str | Path, within: Sequence[str] = (), timeout_s: float = 1200.0) -> Done:
        """Run a command to completion."""
        return wait_for_exit(self.start(*argv, within=within), timeout_s)

    def succeed(self, *argv: str | Path) -> Done:
        """Run a command that must exit with 0, and may take as long as a deployment."""
        done = self.run(*argv, timeout_s=DEPLOY_TIMEOUT_S)
        assert done.code == 0, done.out[-4000:] + done.err[-4000:]
        return done

    def under_load(self, *commands: str, timeout_s: float = 2400.0,
                   skip: Iterable[str] = ()) -> dict[str, int]:
        """Run shell commands in turn while the drill's clients work. Each must succeed, no acknowledged write
        may be lost, and every invariant must hold afterwards. Returns the failed requests of each path.

        Gaps are not compared with the recovery target, which a busy host can miss. For the same reason, a
        request does not count if its client timed out while the host had no idle CPU.
        """
        bin_first = f"PATH={shlex.quote(str(self.command.parent))}:$PATH"
        skipped = [f"--skip={path}" for path in skip]
        done = self.run("drill", "run", "no-fault", self.file, *skipped, "--json", "--during",
                        " && ".join((bin_first, *commands)), timeout_s=timeout_s)
        assert done.out, done.err
        result = json.loads(done.out)
        truths = {each["question"]: each for each in result["verdicts"]
                  if "recovers within" not in each["question"]}
        assert [each for each in truths.values() if each["truth"] == "false"] == [], done.err
        assert truths[HEALTHY_AGAIN]["truth"] == "true", truths[HEALTHY_AGAIN]
        assert [row for row in result["rows"] if row["acknowledged"] is not None and row["lost"] != 0] == []
        starved = starved_requests(self.file.parent / result["folder"])
        print(f"timeouts while the host had no idle CPU: {dict(starved)}")
        return {row["path"]: row["failed"] + row["unknown"] - starved[row["path"]] for row in result["rows"]}

    def owners(self, address: str, nodes: Iterable[str]) -> list[str]:
        """The running nodes that have the address on an interface, according to their kernels."""
        found = []
        for name in nodes:
            with suppress(CommandFailed):   # it is being fenced at this very moment
                if (self.lab.machine(name).power is Power.ON
                        and address in on(self.lab, name, "ip", "-4", "-brief", "address")):
                    found.append(name)
        return found

    def holders(self, singleton: str) -> list[str]:
        """The nodes that have it, according to ``status``."""
        roles = self.run("status", "--json").data["singletons"]
        (nodes,) = (role["holders"] for role in roles if role["name"] == singleton)
        return nodes

    def holder(self, singleton: str) -> str:
        nodes = self.holders(singleton)
        assert len(nodes) == 1, f"{singleton} is on {nodes}"
        return nodes[0]

    def change(self, old: str, new: str) -> None:
        """Edit the cluster file."""
        text = self.file.read_text()
        assert old in text
        self.file.write_text(text.replace(old, new))

    def lose_all_power(self, timeout_s: float = HEALTHY_TIMEOUT_S) -> None:
        """Power-cycle all nodes at once, and wait until the cluster has recovered by itself."""
        for machine in self.lab.machines:
            machine.power_off()
        for machine in self.lab.machines:
            machine.power_on()
        for machine in self.lab.machines:
            machine.wait_up()
        self.wait_healthy(timeout_s)

    def reinstall_but_keep_osds(self, *nodes: str) -> None:
        """A lab's OSD is a file on the system disk. It is put aside, as a server's data disk would stay."""
        paths = Paths().lab(self.lab.name)
        files = {paths.node(name).srv / OSD_FILE.removeprefix("/srv/"): paths.directory / f"{name}.osd"
                 for name in nodes}
        for name in nodes:
            self.lab.machine(name).power_off()
        for file, aside in files.items():
            file.rename(aside)
        self.lab.reinstall(nodes)
        for file, aside in files.items():
            file.parent.mkdir(parents=True)
            aside.rename(file)

    def wait_healthy(self, timeout_s: float = HEALTHY_TIMEOUT_S) -> Done:
        """Wait until every invariant holds; fails with those that do not."""
        said = self.run("verify", "--wait", f"{timeout_s:g}s", timeout_s=timeout_s + 600)
        assert said.code == 0, f"not within {timeout_s:g} s:\n{said.out}{said.err}"
        return said

    def assert_no_plan(self) -> None:
        """Fail, showing the plan, unless it is empty."""
        plan = self.run("plan")
        assert plan.code == 0, plan.out + plan.err


def on_release(release: str) -> dict[str, str]:
    """The change that gives an example of the default release another one."""
    return {f"release: {RELEASES[0]}": f"release: {release}"}


def changed(text: str, changes: Mapping[str, str]) -> str:
    for old, new in changes.items():
        assert old in text
        text = text.replace(old, new)
    return text


@contextmanager
def removed_afterwards(plane: ControlPlane, *, keep: bool = False) -> Iterator[None]:
    """Take the lab down at the end, also if it was built only in part."""
    text = plane.file.read_text()
    try:
        yield
    except Exception as error:
        error.add_note(save_journals(plane))
        raise
    finally:
        if not keep:
            if not plane.file.exists():   # after Ctrl-C, pytest prunes old temporary folders before this runs
                plane.file.parent.mkdir(parents=True, exist_ok=True)
                plane.file.write_text(text)
            down = plane.run("lab", "down", plane.file)
            assert down.code == 0, down.out + down.err


@contextmanager
def only_machines(folder: Path, text: str, *flags: str) -> Iterator[ControlPlane]:
    """Boot the nodes of the cluster file ``text`` without applying it, and remove them afterwards."""
    plane = ControlPlane(folder / "cluster.yaml")
    plane.file.write_text(text)
    with removed_afterwards(plane):
        up = plane.run("lab", "up", "--machines-only", *flags, plane.file, timeout_s=DEPLOY_TIMEOUT_S)
        assert up.code == 0, up.out + up.err
        yield plane


@contextmanager
def up_and_applied(folder: Path, example: Path, changes: Mapping[str, str],
                   before: Callable[[Lab], None] | None = None, *, bare: bool = False,
                   write_files: Callable[[Path], None] | None = None,
                   reapply: bool = True, later: Mapping[str, str] | None = None) -> Iterator[ControlPlane]:
    """Boot and apply the example with ``changes``, which must include its name, and remove it afterwards.
    ``before`` runs on the booted nodes before the first apply. With ``bare`` the nodes have only a base
    system, and are reached over SSH. ``write_files`` puts what the file names into its folder.
    The nodes also get the packages for the changes ``later``, because they cannot download any.

    With $KEEP_LAB, that folder is used instead, and the lab stays up for the next run. Without
    ``reapply``, that run takes the lab as it is.
    """
    kept = os.environ.get("KEEP_LAB")
    text = changed(example.read_text(), changes)
    file = Path(kept or folder).resolve() / "cluster.yaml"
    if not (kept and file.exists()):
        file.parent.mkdir(parents=True, exist_ok=True)
        if write_files is not None:
            write_files(file.parent)
        file.write_text(text)
    made = ControlPlane(file)
    (name,) = re.findall(r"(?m)^cluster: (\S+)", text)
    assert open_cluster(file).cluster.name == name, f"{file} is not of the lab {name}: choose another folder"
    if not reapply and file.with_name("applied").exists():
        yield made
        return
    with removed_afterwards(made, keep=bool(kept)):
        if bare or later or before is not None:
            own_text = file.read_text()
            file.write_text(changed(own_text, later or {}))
            booted = made.run("lab", "up", "--machines-only", *["--bare"] * bare, file,
                              timeout_s=DEPLOY_TIMEOUT_S)
            file.write_text(own_text)
            assert booted.code == 0, booted.out + booted.err
        if before is not None:
            before(made.lab)
        up = (made.run("apply", *made.over_ssh, timeout_s=DEPLOY_TIMEOUT_S) if bare
              else made.run("lab", "up", file, timeout_s=DEPLOY_TIMEOUT_S))
        assert up.code == 0, up.out + up.err
        file.with_name("applied").touch()
        yield made


def one_at_a_time(events: list[Event], step: str) -> bool:
    """Whether the step ended on each node before it began on the next."""
    inside: str | None = None
    for event in events:
        if event.get("step") != step:
            continue
        match event["event"]:
            case "ActionBegan" if inside is not None:
                return False
            case "ActionBegan":
                inside = str(event["node"])
            case "ActionDone" | "ActionFailed" | "ActionSkipped":
                inside = None
    return True


def kill_once(process: subprocess.Popen[str], seen: Callable[[Event], bool]) -> None:
    """Kill a running ``apply --json`` at the first event for which ``seen`` is true."""
    assert process.stdout is not None
    was_seen = any(line.startswith("{") and seen(json.loads(line)) for line in process.stdout)
    process.kill()
    _, errors = process.communicate()
    assert was_seen, f"the command ended before the event at which it was to be killed:\n{errors}"

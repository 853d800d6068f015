"""An ordinary member of the cloud, and the drills with jobs."""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from lab.cloud import openstack
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, Done

NAME, PASSWORD = "worker", "made-up-password"
CONTROLLERS = ("ctl1", "ctl2", "ctl3")
PATIENCE_S = 600.0
# The jobs are the load. These clients of a drill would only take CPU time from them.
COSTLY_PATHS = ("server", "floating-ip", "volume", "transfer", "rpc", "images")
SKIPPED_CLIENTS = tuple(word for path in COSTLY_PATHS for word in ("--skip", path))
# At the default pace, the jobs leave a long operation a fifth of a lab host with two cores.
SLOW_PACE = ("--job-pause", "90s")


def sql(plane: ControlPlane, statement: str, node: str = "ctl1") -> list[str]:
    return on(plane.lab, node, "mariadb", "--batch", "--skip-column-names", "-e", statement).splitlines()


@dataclass(frozen=True, slots=True)
class Tenant:
    plane: ControlPlane
    project: str

    def attempt(self, command: str) -> Done:
        return self.plane.run("lab", "run", "--cluster", self.plane.file, "--", "openstack", "--os-username",
                              NAME, "--os-password", PASSWORD, "--os-project-name", NAME, *command.split())

    def run(self, command: str) -> str:
        done = self.attempt(command)
        assert done.code == 0, f"{command}: {done.err}"
        return done.out.strip()

    def create(self, command: str) -> str:
        return self.run(f"{command} -fvalue -cid")

    def statuses(self, kind: str) -> list[str]:
        return self.run(f"{kind} list -fvalue -cStatus").split()

    def wait_for(self, kind: str, statuses: list[str]) -> None:
        eventually(lambda: self.statuses(kind) == statuses, f"{kind}s are {statuses}", PATIENCE_S)

    def delete_everything(self) -> None:
        for kind in ("server", "volume backup", "volume snapshot", "volume"):
            if ids := self.run(f"{kind} list -fvalue -cID").split():
                self.run(f"{kind} delete {' '.join(ids)}")
                self.wait_for(kind, [])


@contextmanager
def member(plane: ControlPlane) -> Iterator[Tenant]:
    """A project with one member, who must be able to delete what is left at the end."""
    project = openstack(plane, "project", "create", "--or-show", NAME, "-fvalue", "-cid").strip()
    openstack(plane, "user", "create", "--or-show", "--password", PASSWORD, NAME)
    openstack(plane, "role", "add", "--user", NAME, "--project", NAME, "member")
    openstack(plane, "quota", "set", "--volumes", "20", "--backups", "20", NAME)
    tenant = Tenant(plane, project)
    try:
        yield tenant
    finally:
        tenant.delete_everything()
        openstack(plane, "user", "delete", NAME)
        openstack(plane, "project", "delete", NAME)


def during(*commands: str) -> tuple[str, ...]:
    """The arguments of a drill that runs these shell commands in turn, and injects no fault."""
    search_path = f"PATH={shlex.quote(str(Path(sys.executable).parent))}:$PATH"
    return ("no-fault", "--during", " && ".join((search_path, *commands)))


def _repair_and_delete(plane: ControlPlane) -> None:
    assert sql(plane, "SELECT resource_id FROM cinder.workers WHERE service_id IS NOT NULL") == []
    for node in CONTROLLERS:   # the proof that no worker has a load balancer's change
        on(plane.lab, node, "sh", "-c", "systemctl try-restart octavia-api || true")
    for command in (("repair", "--older-than", "1m"), ("drill", "cleanup")):
        done = plane.run(*command, plane.file, "--yes")
        print(done.out, done.err)
        assert done.code == 0


def job_verdicts(plane: ControlPlane, *drill: str, timeout_s: float = 3300.0,
                 skipped: tuple[str, ...] = SKIPPED_CLIENTS) -> dict[str, dict[str, str]]:
    """Run a drill with jobs. Returns the verdicts about them, all of which must be true. Only a job that the
    fault has interrupted may stay, if no daemon had claimed it, until it is repaired and deleted."""
    done = plane.run("drill", "run", *drill, plane.file, "--jobs", "--json", *skipped, timeout_s=timeout_s)
    assert done.out, done.err
    result = json.loads(done.out)
    verdicts = {verdict["question"]: verdict for verdict in result["verdicts"]}
    print(done.err, json.dumps(result["verdicts"], indent=1))
    about_jobs = {question: verdict for question, verdict in verdicts.items() if question.startswith("jobs")}
    if stayed := [question for question, verdict in about_jobs.items()
                  if "interrupted settle" in question and verdict["truth"] == "false"]:
        about_jobs.pop(*stayed)
        _repair_and_delete(plane)
    assert [verdict for verdict in about_jobs.values() if verdict["truth"] != "true"] == []
    assert [row for row in result["rows"] if row["acknowledged"] is not None and row["lost"] != 0] == []
    assert verdicts[HEALTHY_AGAIN]["truth"] != "false"
    return verdicts

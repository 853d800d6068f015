"""Nova's part in the evacuation of a dead compute, and in its return."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass

from fournines.blueprint.check import Check
from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.predicate import All, Answers, FirstKnown, Predicate
from fournines.blueprint.requests import Request
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Meter, On, Remaining, Step
from fournines.layers.common.layer import Site
from fournines.layers.openstack import cloud
from fournines.layers.openstack.capacity import zones
from fournines.layers.openstack.services import nova
from fournines.layers.openstack.services.nova import stranded
from fournines.layers.openstack.services.nova.stranded import Compute, Server
from fournines.on_node.openstack import evacuate, nova_host

_COMMAND_S, _HEARTBEAT_S = 2 * evacuate.SCHEDULED_S, 30.0
_PER_COMPUTE, _MOST_AT_ONCE = 2, 32
_AGAIN = "see fournines status, then run the same command again"


@dataclass(frozen=True, slots=True)
class Evacuation:
    """The steps for one compute. They run on these controllers."""

    site: Site
    node: str
    controllers: tuple[str, ...]

    @property
    def probe(self) -> Probe:
        """What Nova has on the compute."""
        return stranded.probe(self.site.cluster, (self.node,))

    def _holds(self, text: str, problem: Callable[[Compute], str]) -> Predicate:
        def judge(computes: dict[str, Compute], _controller: str) -> str:
            return problem(computes[self.node]) if self.node in computes else f"Nova has no {self.node}"

        return FirstKnown(self.controllers, Check(stranded.PROBE, dict, text, judge, text, names_node=False))

    def _script(self, controller: str, command: str, *servers: str) -> tuple[Request, ...]:
        return _script(self.site, controller, (command, self.node, *servers), _COMMAND_S)

    def _step(self, name: str, why: str, *command: str, unless: Predicate) -> Work:
        requests = {controller: self._script(controller, *command) for controller in self.controllers}
        return Work((Step(f"compute: {name}", On.FIRST, requests, why, unless=unless,
                          only_if=Answers(stranded.PROBE), refusal=_AGAIN),), (self.probe,))

    def _wait(self, name: str, why: str, holds: Predicate, timeout_s: float,
              meter: Meter | None = None) -> Work:
        step = wait_for(f"compute: {name}", self.controllers[0], holds, timeout_s, why=why, meter=meter)
        return Work((step,), (self.probe,))

    @property
    def is_down(self) -> Predicate:
        """Nova evacuates only such a compute."""
        alive = f"Nova has a recent heartbeat of {self.node}"
        return self._holds(f"Nova counts {self.node} as down", lambda found: "" if found.is_down else alive)

    @property
    def is_cleaned_up(self) -> Predicate:
        """nova-compute does that only when it starts."""
        return self._holds(f"{self.node} has no copy of an evacuated server",
                           lambda found: f"copies left: {found.leftovers}" if found.leftovers else "")

    def await_silence(self) -> Work:
        """It is not forced down, so that a compute which has lost only SSH is left alone."""
        return self._wait(f"wait until Nova counts {self.node} as down",
                          "it may only be unreachable from here", self.is_down,
                          zones.down_after_s(self.site.cluster) + _HEARTBEAT_S)

    def disable(self) -> Work:
        """A service that is disabled for another reason stays so, also after the return."""
        def problem(found: Compute) -> str:
            return "" if found.is_disabled and found.disabled_reason != nova_host.HELD else "it is enabled"

        return self._step(f"disable {self.node} in Nova", "it must get no server when it boots", "disable",
                          unless=self._holds(f"{self.node} is disabled", problem))

    def move(self, servers: Sequence[Server], cannot_write: Predicate) -> Work:
        """They are scheduled one at a time, so that they do not race for the same room, and are rebuilt side
        by side. One that fails does not hold back the others."""
        restore = stranded.restore_states(self.node)
        steps = []
        for server in servers:
            requests = {name: (restore, *self._script(name, "evacuate", server.id), restore)
                        for name in self.controllers}
            steps.append(Step(f"compute: evacuate the {server.state} server {server.id}", On.FIRST, requests,
                              f"{server.name!r} of project {server.project_name!r} is on {self.node}",
                              only_if=All((Answers(stranded.PROBE), self.is_down, cannot_write)),
                              refusal=_AGAIN, alone=True))
        undo = Step("compute: take unplaced servers out of ERROR", On.FIRST,
                    dict.fromkeys(self.controllers, (restore,)), "Nova has left them where they were",
                    only_if=Answers(stranded.PROBE), refusal=_AGAIN)
        return Work(tuple(steps), (self.probe,), undo=(undo,))

    def await_rebuilds(self) -> Work:
        """A server belongs to the dead compute until its evacuation has ended."""
        def moving(found: Compute) -> list[str]:
            return [server.id for server in found.servers if server.is_moving]

        def left(snapshot: Snapshot, _controller: str) -> Remaining | None:
            computes = snapshot.first(stranded.PROBE)
            if not isinstance(computes, dict) or self.node not in computes:
                return None
            number = len(moving(computes[self.node]))
            return Remaining(number, f"servers left: {number}")

        ended = self._holds("every evacuation has ended", lambda found: _listed("under way", moving(found)))
        return self._wait("wait for the evacuations", "the servers are rebuilt on their new computes", ended,
                          evacuate.REBUILT_S, Meter(self.probe, left))

    def enable(self) -> Work:
        """Undo ``disable``."""
        def problem(found: Compute) -> str:
            return "it is out for repair" if found.disabled_reason == evacuate.REASON else ""

        return self._step(f"enable {self.node} in Nova", "Nova schedules servers to it again", "enable",
                          unless=self._holds(f"{self.node} is not disabled for its repair", problem))

    def _none_in_error(self, servers: Collection[str]) -> Predicate:
        def problem(found: Compute) -> str:
            failed = [server.id for server in found.servers if server.state == "error"]
            return _listed("in ERROR", [server for server in failed if server in servers])

        return self._holds(f"no server that ran on {self.node} is in ERROR", problem)

    def restart(self, servers: Sequence[str]) -> Work:
        """nova-compute puts a server in ERROR if it cannot start it at boot."""
        return self._step(f"hard reboot the servers that {self.node} could not start",
                          "it had no access to their disks", "reboot", *servers,
                          unless=self._none_in_error(servers))

    def await_restarts(self, servers: Collection[str]) -> Work:
        """The end of ``restart``."""
        return self._wait(f"wait for the servers on {self.node}", "they ran before it died",
                          self._none_in_error(servers), evacuate.SCHEDULED_S)


def _script(site: Site, controller: str, words: Sequence[str], timeout_s: float,
            **more: object) -> tuple[Request, ...]:
    member = site.cluster.node(controller)
    given = {"login": cloud.login(site, member), "url": f"{nova.SERVICE.member_url(site, member)}/v2.1"}
    return run_once("openstack", "evacuate.py", *words, stdin=json.dumps(given | more), timeout_s=timeout_s)


def evacuate_site(site: Site, servers: Sequence[tuple[str, str]]) -> Work:
    """Bring the other site's servers to this one's computes, in this order. Each is a host and an ID."""
    if not servers:
        return Work()
    at_once = min(_PER_COMPUTE * len(site.cluster.computes), _MOST_AT_ONCE)
    timeout_s = (evacuate.SCHEDULED_S + evacuate.REBUILT_S) * (len(servers) // at_once + 1)
    restore = tuple(map(stranded.restore_states, dict.fromkeys(host for host, _ in servers)))
    requests = {name: (*restore, *_script(site, name, ("many",), timeout_s, servers=servers, at_once=at_once),
                       *restore) for name in site.controllers}
    return Work((Step(f"compute: evacuate the other site's servers, {at_once} at a time", On.FIRST, requests,
                      "Nova gives each a compute, and new connections to its volumes"),))


def _listed(what: str, servers: Sequence[str]) -> str:
    return f"{what}: {', '.join(servers)}" if servers else ""

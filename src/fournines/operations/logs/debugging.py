"""Turn a service's debug logging on for a while. on_node/openstack/service_log.py is the daemons' part."""

from __future__ import annotations

from collections.abc import Collection

from fournines.blueprint import replies
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Not
from fournines.blueprint.requests import FileFacts, RemoveFile, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.notation import one_line
from fournines.errors import FourninesError, Refused
from fournines.layers.common import service_logs
from fournines.on_node.openstack.service_log import debug_file
from fournines.operations.logs.searching import chosen_nodes
from fournines.operations.operation import Context, Operation, Stage, Steps

DEFAULT_S, LONGEST_S = 15 * 60, 24 * 3600
_HAS_HANDLER, _HAS_FILE = "host.log_handler", "host.debug_file"


def debug(service: str, *, for_s: float = DEFAULT_S, nodes: Collection[str] = ()) -> Operation:
    """Log the debug messages of an OpenStack service for that long, on those nodes or wherever it runs.

    The time replaces that of an earlier run, and 0 turns them off."""
    if not 0 <= for_s <= LONGEST_S:
        raise FourninesError(f"cannot log debug messages for {for_s:g} s",
                             hint=f"give at most {LONGEST_S} s")

    async def stages(context: Context) -> list[Stage]:
        names = _nodes_of(context, service, nodes)
        paths = {_HAS_HANDLER: service_logs.config_path(service), _HAS_FILE: debug_file(service)}
        probes = tuple(Probe(probe, dict.fromkeys(names, FileFacts((path,))), replies.any_exists)
                       for probe, path in paths.items())
        seen = await context.observe(probes)
        context.skipped = tuple(name for name in names if name in seen.gone)
        reachable = [name for name in names if name not in seen.gone]
        if not reachable:
            raise Refused(f"unreachable: {name_list(names)}", hint="see fournines status")
        if outdated := [name for name in reachable if seen.value(name, _HAS_HANDLER) is not True]:
            raise Refused(f"{service} does not have the log handler yet on {name_list(outdated)}",
                          hint="run fournines apply first")
        if context.skipped:
            context.result["skipped_nodes"] = list(context.skipped)
            context.notice(f"unreachable, and skipped: {name_list(context.skipped)}")
        step = _turn_on(service, round(for_s), reachable) if for_s else _turn_off(service, reachable)
        return [Steps(f"turn debug logging {'on' if for_s else 'off'}", Work((step,), probes))]

    return Operation(f"debug {one_line(service)}", stages, "Turn debug logging on?" if for_s else "",
                     repairs=True)


def _nodes_of(context: Context, service: str, chosen: Collection[str]) -> list[str]:
    cluster = context.opened.cluster
    services = [name for name in cluster.specs.api.services
                if "api" in cluster.layers and service_logs.has_handler(cluster, name)]
    if service not in services:
        others = f"it works for {', '.join(services)}. " if services else ""
        raise Refused(f'debug logging cannot be turned on for "{one_line(service)}" while it runs',
                      hint=f"{others}It needs 2026.1 or later, and a config that does not say where the "
                           "service logs")
    path = service_logs.config_path(service)
    names = [name for name in chosen_nodes(cluster, chosen)
             if any(file.path == path for file in context.blueprint.files[name])]
    if without := [name for name in chosen if name not in names]:
        raise Refused(f"{service} does not run on {name_list(without)}")
    return names


def _turn_on(service: str, for_s: int, nodes: Collection[str]) -> Step:
    """The time is by each node's own clock."""
    touch = Run(("touch", f"--date=now + {for_s} seconds", debug_file(service)))
    return Step(f"host: log the debug messages of {service} for {for_s} s", On.EACH,
                dict.fromkeys(nodes, (touch,)), "its daemons do so until the time of that file")


def _turn_off(service: str, nodes: Collection[str]) -> Step:
    return Step(f"host: stop logging the debug messages of {service}", On.EACH,
                dict.fromkeys(nodes, (RemoveFile(debug_file(service)),)),
                "its daemons log them until the time of that file", unless=Not(Fact(_HAS_FILE)))

"""The operations on a site that stops being the primary: the planned hand-over, and becoming the standby."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import RemoveFile, Run
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import STANDBY_LAYERS
from fournines.errors import Refused
from fournines.layers.ceph import standby, topology
from fournines.layers.common.lifecycle import Shutdown
from fournines.layers.common.retired_units import retire
from fournines.layers.host import power
from fournines.on_node.ceph.site_record import CONTROL_PLANE, GATE_UNIT, PARTS, SETTLED, SUPERSEDED, Record
from fournines.operations.backup import progress
from fournines.operations.nodes.stopping import erase_all, stop_all
from fournines.operations.operation import Apply, Context, Operation, Stage, Steps
from fournines.operations.power_cut.shutting_down import guests_stages
from fournines.operations.sites import roles

_IN_A_BACKUP = ("database", "messaging", "ovn")
_END_GUESTS = Run(("sh", "-c", "pkill --full '^[^ ]*qemu[^ ]* -name guest=instance-'; [ $? -le 1 ]"))


def hand_over() -> Operation:
    """Stop the primary in order, and give its last writes to the standby. ``promote`` comes next. Run it on
    ``Opened.at_site(SITE, primary=SITE)``."""
    return Operation("hand over to the standby", _handing_over,
                     "Shut all instances down, and move the cloud to the other site?")


def demote() -> Operation:
    """Make a former primary the standby. Run it on ``Opened.at_site(SITE, primary=SITE)``."""
    return Operation("demote the former primary", _demoting,
                     "Erase its control plane, and make it the standby?")


def _stop_copying(context: Context) -> Work:
    jobs = Run(("systemctl", "stop", *standby.JOB_UNITS))
    controllers = context.site.controllers
    return retire("ceph", standby.TIMERS, controllers).then(Work((
        Step("ceph: end the running copies", On.EACH, dict.fromkeys(controllers, (jobs,)),
             "an older one must not finish last"),)))


async def _handing_over(context: Context) -> list[Stage]:
    sites, record = roles.sites_of(context), await roles.own_record(context)
    if record.primary != sites.own:
        return []
    nodes = tuple(node.name for node in context.site.cluster.nodes if node.name not in context.skipped)
    marks = await context.observe(power.probes(nodes))
    services_stop = any(marks.known(power.STOPPING).values())
    await _require_standby(context, record, is_begun=any(marks.known(power.MARKED).values()))
    last_copy = roles.in_ceph(
        context, "copy the control plane", "nothing changes it any more",
        standby.command(standby.COPY, CONTROL_PLANE, "--now", timeout_s=standby.ALL_IMAGES_S))
    images = roles.on_images(context, "hand-over", "demote the images, and wait for their last writes",
                             "only one site may write")
    return [Steps("mark the nodes", power.begin_shutdown(nodes)),
            *guests_stages(context, nodes, (Shutdown.GUESTS,) if services_stop else tuple(Shutdown)),
            Steps("stop the APIs", power.begin_stop(nodes).then(
                stop_all(context.site, nodes, but=(*STANDBY_LAYERS, *_IN_A_BACKUP)))),
            Steps("send the last copy", _stop_copying(context).then(last_copy).then(images)),
            Steps("give up the role", roles.recording(context, Record(sites.other, record.serial + 1, True,
                                                                      SUPERSEDED))
                  .then(stop_all(context.site, nodes, but=STANDBY_LAYERS)))]


async def _require_standby(context: Context, record: Record, *, is_begun: bool) -> None:
    """Before the first instance stops, the standby must be known to follow."""
    other = await roles.other_site(context)
    if other.gone or other.record != record:
        why = f"{name_list(other.gone)} do not answer" if other.gone else "it is not this site's standby"
        raise Refused(f"the {roles.sites_of(context).other} site cannot take over: {why}",
                      hint="see fournines verify FILE:standby")
    if is_begun:
        return
    await context.require_healthy()
    probe = standby.report_probe(topology.monitors(context.site.cluster))
    found = (await context.observe((probe,))).first(probe.name)
    limit_s = 2 * roles.sites_of(context).max_lag_s
    if not isinstance(found, dict) or standby.not_covered(found) or any(
            (lag := standby.lag_s(found, part)) is None or lag > limit_s for part in PARTS):
        raise Refused("the standby's copy lags, or lacks disks", hint="fournines status shows which")


async def _demoting(context: Context) -> list[Stage]:
    sites, record = roles.sites_of(context), await roles.own_record(context)
    as_standby = replace(context.opened.at_site(sites.own, primary=sites.other), changes_role=True)
    context.opened = replace(context.opened, changes_role=True)
    if record.primary != sites.own and record.phase == SETTLED:
        return [Apply("run as the standby", as_standby)]
    valid = (await roles.other_site(context)).record
    if not valid or (valid.primary, valid.phase) != (sites.other, SETTLED) or valid.serial < record.serial:
        raise Refused(f"nothing shows that the {sites.other} site has taken over, so this one keeps its data",
                      hint=f"finish fournines site promote {sites.other} first, and check SSH to that site")
    nodes = tuple(node.name for node in context.site.cluster.nodes)
    computes = tuple(node.name for node in context.site.cluster.computes)
    stop = stop_all(context.site, nodes, but=STANDBY_LAYERS).then(Work((
        Step("compute: end the instances", On.EACH, dict.fromkeys(computes, (_END_GUESTS,)),
             "they run at the other site"),)))
    forget = (Run(("systemctl", "stop", GATE_UNIT), check=False),
              *map(RemoveFile, (progress.RECORD, power.MARK, power.STOP_MARK)))
    erase = erase_all(context.site, nodes, but=STANDBY_LAYERS).then(Work((
        Step("host: remove the marks of the primary", On.EACH, dict.fromkeys(nodes, forget),
             "its next promotion starts afresh"),)))
    follow = roles.on_images(context, "follow", "follow the primary's images", "rbd-mirror copies them here")
    forget_copy = roles.on_images(context, "forget-copy", "remove the copy's reports", "they are outdated")
    destroys = (f"the databases of the {sites.own} site",
                *(() if valid.is_planned else ("the writes to its disks that had not reached the other",)))
    return [Steps("stop the services", roles.recording(context, replace(valid, phase=SUPERSEDED))
                  .then(_stop_copying(context)).then(stop)),
            Steps("erase the control plane", erase + Work(destroys=destroys)),
            Steps("become the standby", follow.then(forget_copy).then(roles.recording(context, valid))),
            Apply("run as the standby", as_standby)]

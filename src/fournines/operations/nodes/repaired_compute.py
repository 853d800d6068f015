"""What ``node resume`` adds for a compute that is out for repair."""

from __future__ import annotations

from collections.abc import Sequence

from fournines.blueprint import out_for_repair
from fournines.layers.ceph import blocklist
from fournines.layers.nova_compute import returning
from fournines.layers.openstack.services.nova.evacuation import Evacuation
from fournines.operations.nodes.evacuation import compute_in_nova
from fournines.operations.operation import Context, Stage, Steps


async def return_stages(context: Context, node: str, resuming: Sequence[Stage],
                        healthy_within_s: float) -> list[Stage]:
    """``resuming`` are the ordinary stages. The record changes last, so a repeated run continues."""
    site, cluster, repair = context.site, context.opened.cluster, context.repairs.computes[node]
    copies = await context.observe((out_for_repair.probe(site.controllers),))
    nova = Evacuation(site, node, tuple(name for name in site.controllers if name not in copies.gone))
    # After a failure on the destination, a server's ports or even its QEMU may be there.
    restartable = [server.id for server in (await compute_in_nova(context, nova)).servers
                   if server.id in repair.running and server.evacuation != "failed"]
    stages: list[Stage] = []
    if addresses := repair.blocklisted:
        ending = returning.end_rbd_users(node, blocklist.lacks(cluster, node, addresses))
        admitting = blocklist.remove(cluster, node, addresses, only_if=returning.has_no_rbd_user(node))
        stages.append(Steps(f"give {node} its disks back", ending.then(admitting)))
    recording = out_for_repair.written(context.repairs.excluding(node), nova.controllers,
                                       f"record that {node} is repaired", "operations include it again")
    in_nova = (returning.start_nova(site, node, nova.is_cleaned_up).then(nova.restart(restartable))
               .then(nova.enable()).then(recording).then(nova.await_restarts(restartable)))
    context.skipped = tuple(name for name in context.skipped if name != node)
    return [*stages, *resuming, Steps(f"return {node} to service", in_nova, healthy_within_s)]

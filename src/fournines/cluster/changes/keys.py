"""The impacts of the keys in ``schema.py`` that are too long to stand there. Layers declare their own."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from fournines.cluster.changes.impact import (
    ADDED,
    ONCE_SET,
    REBUILD,
    REMOVED,
    SHRINKS,
    Case,
    Edit,
    Impact,
    Kind,
    disruptive,
    impossible,
)
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, INTERNAL, PUBLIC, STORAGE, Cluster


def _service_host(cluster: Cluster) -> tuple[object, str]:
    return (cluster.service_vip.address, cluster.service_vip.fqdn) if cluster.vips else (None, "")


def _is_passive(edit: Edit) -> bool:
    return any(edit.old.pattern(layer) == "active-passive" for layer in ("database", "messaging", "api"))


def _replaces_service_vip(edit: Edit) -> bool:
    return bool(edit.before and edit.after) and edit.old.service_vip.name != edit.new.service_vip.name \
        and _service_host(edit.old) != _service_host(edit.new)


def _renames_service_vip(edit: Edit) -> bool:
    is_service_vip: bool = edit.section.address == edit.new.service_vip.address
    return is_service_vip and bool(edit.before) and not _is_passive(edit)


def _moves_members(edit: Edit) -> bool:
    return ("replication" in edit.before) != ("replication" in edit.after)


def _is_external(edit: Edit) -> bool:
    network = edit.old.networks.get(edit.old.specs.ovn.external_network)
    return network is not None and network.cidr == edit.former.cidr


def _loses(*roles: str) -> Callable[[Edit], object]:
    return lambda edit: (set(edit.before) - set(edit.after)).intersection(roles)


def racks_of(cluster: Cluster) -> set[str]:
    """The racks over which Ceph spreads its replicas. Empty if it spreads them over hosts."""
    racks = {node.domains.get("rack", "") for node in cluster.with_role(STORAGE)}
    return racks if cluster.has_own_ceph and "" not in racks and len(racks) >= 3 else set()


def _changes_rule(edit: Edit) -> bool:
    old, new = edit.old, edit.new
    return old.has_own_ceph and new.has_own_ceph and bool(racks_of(old)) != bool(racks_of(new))


def _breaks_racks(edit: Edit) -> bool:
    old, new = ({node.name for node in each.with_role(STORAGE)} for each in (edit.old, edit.new))
    return _changes_rule(edit) and bool(racks_of(edit.old)) and old != new


NAME = impossible("it names the secret store, and the clusters of Galera and Corosync")
PLATFORM = Impact(Kind.OPERATION, "the databases must be migrated",
                  "run fournines upgrade. For another distribution, take a backup, reinstall the nodes, and "
                  "run fournines restore with the new file", from_nodes=True)

_CLIENTS = "then give clients the new address, or update their DNS record; see fournines credentials"
_MOVE = Impact(Kind.DISRUPTIVE, "the APIs stop on all controllers, and start again at the new address. That "
               "takes minutes; running instances are not affected", _CLIENTS, stops_vip_users=True)
_BOUND = impossible("the services that Pacemaker runs are bound to the address", REBUILD,
                    Case("with an active-passive layer", _is_passive))
ADDRESS = (_BOUND, _MOVE)
FQDN = (replace(_MOVE, case=Case(f"of {INTERNAL}, once set", _renames_service_vip)),
        disruptive("the former name leaves the catalog and the certificate", _CLIENTS, ONCE_SET))
VIPS = (replace(_BOUND, case=Case("another VIP for the services, with an active-passive layer",
                                  lambda edit: _replaces_service_vip(edit) and _is_passive(edit))),
        replace(_MOVE, case=Case("another VIP for the services", _replaces_service_vip)),
        disruptive(f"clients lose that address. Without {PUBLIC}, the public endpoints use {INTERNAL}",
                   case=SHRINKS))

NODES = (
    impossible("Ceph spreads replicas over racks, so every storage node needs a rack, and three must remain",
               "give each new node a rack. To spread over hosts, first remove rack from the present nodes, "
               "and apply", Case("other storage nodes that leave Ceph without its racks", _breaks_racks)),
    disruptive("Ceph's pools change between replicas on different hosts and on different racks. Most data "
               "move, and volumes are slower meanwhile",
               "to keep the rule: it is by rack exactly if every storage node has one, and there are three",
               Case("gaining or losing Ceph's racks", _changes_rule)),
    Impact(Kind.OPERATION, "the others still count it as a member", "run fournines node remove", SHRINKS,
           from_nodes=True))
NODE_NAME = Impact(Kind.OPERATION, "another name before the first dot is another node",
                   "run fournines node remove for the former one", from_nodes=True)
NODE_ADDRESS = Impact(Kind.OPERATION, "the other nodes would cut it off",
                      "reinstall it, and run fournines node replace", from_nodes=True)
_REJOIN = "take the node out of the file, run fournines node remove, reinstall it, and add it again"
ROLES = (
    Impact(Kind.OPERATION, "its OSDs and their data would be cut off", _REJOIN,
           Case(f"removing {STORAGE}, with Ceph",
                lambda edit: _loses(STORAGE)(edit) and edit.old.has_own_ceph)),
    Impact(Kind.OPERATION, "its services or instances would be cut off", _REJOIN,
           Case(f"removing {CONTROLLER} or {COMPUTE}", _loses(CONTROLLER, COMPUTE)), from_nodes=True),
    disruptive("the routers that are active there lose packets", "run fournines node drain first",
               Case(f"removing {GATEWAY}", _loses(GATEWAY))))
ARBITRATOR = Impact(Kind.OPERATION, "a member and an arbitrator have different software and data", _REJOIN)
RACK = disruptive("Ceph moves data to match, and volumes are slower meanwhile", case=Case(
    "of a storage node, while Ceph uses racks",
    lambda edit: STORAGE in edit.section.roles and racks_of(edit.old) and racks_of(edit.new)))
INTERFACE = disruptive("where Open vSwitch has the interface, tenants' traffic stops until the new one works",
                       case=Case("with layer ovn", lambda edit: "ovn" in edit.old.layers))
NETWORKS = (
    impossible("the members of etcd and OVN know each other by address", REBUILD,
               Case("adding or removing replication, with etcd or ovn", lambda edit: _moves_members(edit)
                    and edit.old.layers.keys() & {"etcd", "ovn"})),
    disruptive("members lose contact until all use the same network, and may lose their quorum",
               case=Case("adding or removing replication", _moves_members)))
_EXTERNAL = Case("of the external network", _is_external)
GATEWAY_ADDRESS = disruptive("floating IPs use the new router", case=_EXTERNAL)
CIDR = impossible("Neutron cannot change a subnet's prefix", case=_EXTERNAL)

_PLAIN = "clients would fail during the change"
TLS = (Impact(Kind.IMPOSSIBLE, _PLAIN, "write plain_text: accept", REMOVED, from_nodes=True),
       disruptive("the endpoints change to https, and clients need the CA",
                  "then run fournines credentials again. plain_text: accept keeps http working",
                  ADDED))
BACKENDS = Impact(Kind.IMPOSSIBLE, _PLAIN, case=Case("turning it off", lambda edit: edit.after is False),
                  from_nodes=True)
CERTIFICATE = disruptive("clients must trust the other CA", "then run fournines credentials again",
                         Case("from or to generated", lambda edit: None in (edit.before, edit.after)))
PLAIN_TEXT = disruptive("clients without TLS are refused",
                        case=Case("to refuse", lambda edit: edit.after == "refuse"))
SECOND_SITE = (impossible("the first site has only a copy", "run fournines site switch first",
                          Case("removing it while it is the primary",
                               lambda edit: edit.after is None and edit.before.primary == "second")),
               disruptive("nothing is copied any more", "wipe its nodes, so that it is never promoted",
                          REMOVED))

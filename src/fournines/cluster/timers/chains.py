"""The chain of waits for every single failure on every client path."""

from __future__ import annotations

from dataclasses import replace

from fournines.cluster.timers import waits
from fournines.cluster.timers.chain import Branch, Chain
from fournines.cluster.timers.timer import Timers

API_FAILS = "API that fails every request"
MANAGEMENT_CUT, REPLICATION_CUT = "management cut", "replication cut"
FENCED_ALIVE = "member fenced while it serves"
VIP, SQL_STANDING, SQL_NEW = "VIP client", "SQL standing connection", "SQL new connection"
HELD = "address of Pacemaker"
ACTIVE_ACTIVE, ACTIVE_PASSIVE = "active-active", "active-passive"
ONE_KEYSTONE = "request to the one Keystone"
API, AMQP, IMAGE, OTHER = "API request", "AMQP publisher", "image data", "any other connection"


def chains(timers: Timers) -> tuple[Chain, ...]:
    """All chains, regardless of the cluster's layers and patterns."""
    of_many = (*_node_gone("node power loss", timers), *_node_gone("silent drop", timers),
               *_link_cut(timers), *_one_network(timers), *_process_crash(timers), *_hang(timers))
    return (*(replace(chain, pattern=ACTIVE_ACTIVE) if chain.layer in ("database", "messaging") else chain
              for chain in of_many), *_one_at_a_time(timers))


def _one_at_a_time(timers: Timers) -> tuple[Chain, ...]:
    """Active-passive: Pacemaker starts a lost resource once it is certain that it runs nowhere.

    A hung process that ignores signals has no chain: Pacemaker waits for the stop timeout."""
    lost = Branch((waits.left_out(timers), waits.fenced(timers), waits.address_started(timers),
                   waits.service_started(timers)), certain=True)
    crashed = Branch((waits.resource_found_dead(timers), waits.service_started(timers)))
    # Its Corosync or Pacemaker is dead, and it serves clients until it is powered off.
    alive = Branch((waits.fenced(timers), waits.address_started(timers), waits.service_started(timers)))
    # A process that is blocked on a hung disk cannot be stopped.
    stuck = Branch((waits.disk_found_hung(timers), waits.fenced(timers), waits.address_started(timers),
                    waits.service_started(timers)), certain=True)
    paths = ((SQL_STANDING, "database"), (SQL_NEW, "database"), (AMQP, "messaging"))
    service = {"database": "database", "messaging": "broker"}
    # Only Keystone, which starts first, has a chain. The start times of the other services are not modelled.
    # If database and broker are clustered, the lost node need not be the one with the APIs.
    elsewhere = replace(lost, certain=False)
    gone = ("node power loss", "silent drop")
    return (*(Chain(fault, path, layer, (lost,), ACTIVE_PASSIVE) for fault in gone for path, layer in paths),
            *(Chain(fault, ONE_KEYSTONE, "api", (elsewhere,), ACTIVE_PASSIVE) for fault in gone),
            *(Chain(FENCED_ALIVE, path, layer, (alive,), ACTIVE_PASSIVE)
              for path, layer in (*paths, (ONE_KEYSTONE, "api"))),
            *(Chain(f"{service[layer]} {what}", path, layer, (branch,), ACTIVE_PASSIVE)
              for what, branch in (("crash", crashed), ("disk hang", stuck)) for path, layer in paths))


def _node_gone(fault: str, timers: Timers) -> tuple[Chain, ...]:
    """The VIP's holder, which may have every other role too, goes silent. Clients and peers cannot tell a
    power loss from dropped packets."""
    vip_moves = (waits.takeover(timers), waits.syn_again(timers))
    standing = (waits.takeover(timers), waits.data_again(timers))   # an established connection
    commits = Branch(waits.given_up(timers), certain=True)
    writer = (waits.marked_down(timers, "database", "silent"), waits.connect_in_vain(timers))
    cache = (waits.marked_down(timers, "cache", "silent"), waits.connect_in_vain(timers))
    return (
        Chain(fault, VIP, "loadbalancer", (Branch(vip_moves, certain=True),)),
        Chain(fault, SQL_STANDING, "database", (
            commits, Branch(writer), Branch(standing), Branch((waits.probed(timers),)))),
        Chain(fault, SQL_NEW, "database", (commits, Branch(writer), Branch(vip_moves))),
        Chain(fault, API, "api", (
            Branch((*vip_moves, waits.handshake_in_vain(timers)), certain=True),
            # A read does not wait for the group, see api.settings.database.
            Branch(writer), Branch(cache), Branch(waits.given_up(timers)),
            Branch(standing)), ACTIVE_ACTIVE),   # the last is a cache lookup
        Chain(fault, AMQP, "messaging", (
            Branch(waits.elected(timers)), Branch((waits.broker_lost(timers), *waits.unconfirmed(timers))),
            Branch(waits.publisher_leaves(timers)),
            Branch((waits.marked_down(timers, "messaging", "silent"), waits.next_broker(timers))),
            Branch((*standing, waits.next_broker(timers))))),
        Chain(fault, HELD, "membership", (
            Branch((waits.left_out(timers), *waits.arbitrated(timers), waits.fenced(timers),
                    waits.address_started(timers)), certain=True),)),
        Chain(fault, IMAGE, "images", (Branch((waits.replica_dropped(timers),)),)),
    )


def _link_cut(timers: Timers) -> tuple[Chain, ...]:
    """A member loses only its client link. Its heartbeats continue on the other one."""
    if not timers.seconds("pacemaker.reach_timeout"):
        return ()
    return (Chain("link of clients cut", HELD, "membership", (
        Branch((waits.isolation_found(timers), waits.address_started(timers))),)),)


def _one_network(timers: Timers) -> tuple[Chain, ...]:
    """The waits after a silent node that depend on one network. None is certain, because the roles may be on
    other nodes."""
    without = {MANAGEMENT_CUT: ("galera", "rabbitmq"), REPLICATION_CUT: ("vrrp",)}
    # A writer that is cut off from its group passes HAProxy's checks until it detects that.
    stranded = Branch((*waits.given_up(timers), waits.marked_down(timers, "database", "refused")))
    found = []
    for fault, components in without.items():
        for chain in _node_gone(fault, timers):
            left = tuple(replace(branch, certain=False) for branch in chain.branches
                         if not any(term.component in components for term in branch.terms))
            if fault == REPLICATION_CUT and chain.layer == "database":
                left = (*left, stranded)
            if left and chain.path in (VIP, SQL_STANDING, SQL_NEW, API, AMQP):
                found.append(replace(chain, branches=left))
    return tuple(found)


def _process_crash(timers: Timers) -> tuple[Chain, ...]:
    """A process is killed, and its node refuses connections."""
    commits = Branch(waits.given_up(timers), certain=True)
    writer = Branch((waits.marked_down(timers, "database", "refused"),))
    return (
        Chain("keepalived crash", VIP, "loadbalancer",
              (Branch((waits.takeover(timers), waits.syn_again(timers))),)),
        Chain("load balancer crash", VIP, "loadbalancer",
              (Branch((waits.balancer_check(timers, hung=False), waits.handover(timers))),)),
        Chain("database crash", SQL_STANDING, "database", (commits, writer)),
        Chain("database crash", SQL_NEW, "database", (commits, writer)),
        Chain("resource crash", HELD, "membership", (
            Branch((waits.resource_found_dead(timers), waits.address_started(timers))),)),
        Chain("memcached crash", API, "cache", (Branch((waits.marked_down(timers, "cache", "refused"),)),)),
        Chain("API crash", API, "api", (Branch((waits.marked_down(timers, "api", "refused"),)),),
              ACTIVE_ACTIVE),
        Chain(API_FAILS, API, "api", (Branch(waits.unserved(timers)),), ACTIVE_ACTIVE),
        Chain("broker crash", AMQP, "messaging", (
            Branch((waits.elected(timers)[1], waits.next_broker(timers))),
            Branch((waits.marked_down(timers, "messaging", "refused"), waits.next_broker(timers))))),
    )


def _hang(timers: Timers) -> tuple[Chain, ...]:
    """A process accepts connections and never responds."""
    commits = Branch(waits.given_up(timers), certain=True)
    writer = Branch((waits.database_hung(timers),))
    return (
        Chain("keepalived hang", VIP, "loadbalancer",
              (Branch((waits.takeover(timers), waits.syn_again(timers))),)),
        Chain("load balancer hang", API, "loadbalancer", (
            Branch((waits.balancer_check(timers, hung=True), waits.handover(timers))),)),
        Chain("database hang", SQL_STANDING, "database", (commits, writer)),
        Chain("database hang", SQL_NEW, "database", (commits, writer)),
        Chain("database hang", API, "api", (Branch(waits.given_up(timers)), writer)),
        Chain("API hang", API, "api", (Branch((waits.marked_down(timers, "api", "hung"),)),), ACTIVE_ACTIVE),
        Chain("memcached hang", API, "cache", (Branch((waits.marked_down(timers, "cache", "hung"),)),)),
        Chain("broker hang", AMQP, "messaging", (
            Branch(waits.elected(timers)), Branch((waits.broker_hung(timers), *waits.unconfirmed(timers))),
            Branch(waits.publisher_leaves(timers)),
            Branch((waits.marked_down(timers, "messaging", "hung"), waits.next_broker(timers))))),
    )

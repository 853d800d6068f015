"""The steps that build a Ceph cluster: monitors, users, managers, OSDs, pools.

Each kind of daemon is managed through its stock systemd target, which has the same name on every node.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fournines.blueprint.predicate import (
    All,
    Answers,
    Either,
    Fact,
    Not,
    OnAny,
    OnEvery,
    OnOthers,
    Predicate,
    Surely,
    Test,
)
from fournines.blueprint.requests import NODE_PYTHON, Request, Run, RunInUnit, Unit
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of, start_of
from fournines.cluster.topology import Cluster
from fournines.layers.ceph import artifacts, device_classes, health, keys
from fournines.layers.ceph.device_classes import MANAGER_POOL as MANAGER_POOL
from fournines.layers.ceph.existing_data import HAS_STORE
from fournines.layers.ceph.topology import MIN_SIZE, REPLICAS, Topology
from fournines.on_node.ceph import ceph_pool

MONITORS, MANAGERS, OSDS = "ceph-mon.target", "ceph-mgr.target", "ceph-osd.target"
BOOTSTRAP, RESUME, JOIN = ("ceph: create the first monitor", "ceph: start the existing monitors",
                           "ceph: add monitors to the quorum")
USERS, ENABLE_MANAGERS = "ceph: create the users", "ceph: enable the managers"
CREATE_OSDS, RULE = "ceph: create OSDs", "ceph: create the CRUSH rule"
HOLD = "ceph: turn off the balancer and the autoscaler"
MANAGER_KEYS = "ceph: create the managers' keys"
CREATE_UNIT = "fournines-ceph-osds.service"
DEFAULT_RULE = "replicated_rule"
START_S, COMMAND_S, FORMAT_S = 300.0, 120.0, 900.0
RECOVERY_S = 900.0   # also the time that restarted OSDs get to catch up before the next node's turn
NO_QUORUM = "bring back a majority of the monitors, then run the command again"


def command(*words: str) -> Run:
    """A command of the ``ceph`` tool."""
    return Run(("ceph", *words), timeout_s=COMMAND_S)


def _start(daemon: str, node: str) -> tuple[Request, ...]:
    unit = f"ceph-{daemon}@{node}.service"
    return (Unit("enable", unit), Unit("daemon-reload"), Unit("start", unit))


def services(ceph: Topology, before_osds: tuple[str, ...] = ()) -> tuple[Service, ...]:
    """Managers restart last, because a new manager cannot answer ``ok-to-stop`` for a while. A daemon that
    does not serve may always be restarted. ``before_osds`` are steps that precede a restart of OSDs."""
    return (
        Service(MONITORS, ceph.monitors, (artifacts.drop_in_path("mon"),), Gate(health.IN_QUORUM, START_S),
                others_ok=Either((Not(Surely(health.IN_QUORUM)), OnOthers(ceph.monitors, health.IN_QUORUM))),
                needs=(JOIN,)),
        Service(OSDS, ceph.storage, (artifacts.drop_in_path("osd"),),
                Gate(health.OSDS_READY, RECOVERY_S, health.recovery(ceph.monitors)),
                others_ok=health.MAY_STOP_OSDS, refusal="`ceph status` shows the recovery",
                needs=(CREATE_OSDS,),
                before_change=(restart_of("ceph", MONITORS), start_of("ceph", MANAGERS), *before_osds)),
        Service(MANAGERS, ceph.monitors, (artifacts.drop_in_path("mgr"),),
                Gate(All((Answers(health.MANAGER), health.MANAGER_ACTIVE)), START_S),
                needs=(ENABLE_MANAGERS,), before_change=(restart_of("ceph", OSDS),)),
    )


def monitor_steps(cluster: Cluster, ceph: Topology) -> tuple[Step, ...]:
    """One monitor founds the cluster and the others join its quorum, so there can never be two quorums."""
    def create(node: str, *words: str) -> tuple[Request, ...]:
        return (Run((*NODE_PYTHON, artifacts.SETUP, "monitor", ceph.fsid, node, *words), timeout_s=COMMAND_S),
                *_start("mon", node))

    first, in_quorum = ceph.monitors[0], Gate(health.IN_QUORUM, START_S)
    addresses = artifacts.monitor_addresses(cluster.node(first), ceph.spec.public_network)
    disks_blank = All((Fact(health.DISKS, "usable", reason="problem"), Fact(health.DISKS, "blank")))
    recovery = "restore the monitors as docs/layers/ceph.md describes under Lost monitors"
    return (
        Step(BOOTSTRAP, On.FIRST,
             {first: create(first, "--new", addresses)},
             "no node has a monitor store or an OSD, so this is a new cluster",
             unless=OnAny(ceph.monitors, HAS_STORE),
             only_if=All((OnEvery(ceph.servers, Not(HAS_STORE)), OnEvery(ceph.storage, disks_blank))),
             refusal="a new cluster needs blank devices: name others, or run fournines ceph wipe-disk. If "
                     f"they hold this cluster's OSDs, {recovery}", until=in_quorum),
        Step(RESUME, On.EACH, {node: _start("mon", node) for node in ceph.monitors},
             "a new monitor can only join a running quorum",
             unless=Either((Not(HAS_STORE), Answers(health.MONITOR))), until=in_quorum, needs=(BOOTSTRAP,)),
        Step(JOIN, On.ROLLING, {node: create(node) for node in ceph.monitors},
             "each copies its store from the quorum", unless=HAS_STORE,
             only_if=OnAny(ceph.monitors, health.IN_QUORUM),
             refusal=f"bring back a majority of the monitors. If their stores are lost, {recovery}",
             until=in_quorum, needs=(RESUME,)),
    )


def daemon_steps(ceph: Topology, keyring: str, has_users: Predicate) -> tuple[Step, ...]:
    """Users, managers and OSDs. ``keyring`` has every user with its key and capabilities."""
    prepared = Fact(health.DISKS, "prepared")
    return (
        on_a_monitor(ceph, USERS, "daemons and clients authenticate with cephx", has_users,
                     (keys.importing(keyring, COMMAND_S),), start_of("ceph", MONITORS)),
        on_a_monitor(ceph, HOLD, "the manager's modules are about to run for the first time, and would move "
                     "data. Turn them on with ceph balancer on and ceph osd pool unset noautoscale",
                     Fact(health.CLUSTER, "modules_may_start"),
                     # Without --force, the monitors refuse the option of a module that has never loaded.
                     (command("config", "set", "mgr", "mgr/balancer/active", "false", "--force"),
                      command("osd", "set", "noautoscale")), USERS),
        accept_clients(ceph, USERS),
        Step(MANAGER_KEYS, On.EACH,
             {node: (Run(keys.renewal("mgr", node), timeout_s=START_S),) for node in ceph.monitors},
             "the monitors must know each manager", unless=keys.MANAGER_HAS_KEY,
             only_if=Answers(health.CLUSTER), refusal=NO_QUORUM,
             until=Gate(keys.MANAGER_HAS_KEY, COMMAND_S), needs=(HOLD, restart_of("ceph", MONITORS))),
        Step(ENABLE_MANAGERS, On.EACH, {node: _start("mgr", node) for node in ceph.monitors},
             "one is active and the others stand by", unless=Answers(health.MANAGER), needs=(MANAGER_KEYS,)),
        Step(CREATE_OSDS, On.EACH,
             {node: (RunInUnit(CREATE_UNIT,
                               (*NODE_PYTHON, artifacts.SETUP, "create-osds",
                                *health.osd_arguments(ceph, node)),
                               timeout_s=FORMAT_S * count),) for node, count in ceph.osds.items()},
             "each blank device becomes an OSD", unless=prepared,
             only_if=Fact(health.DISKS, "usable", reason="problem"),
             refusal="Fournines formats only blank devices: name another, or run fournines ceph wipe-disk",
             until=Gate(prepared, START_S), needs=(USERS,)),
    )


def accept_clients(ceph: Topology, *needs: str) -> Step:
    """Ceph's documentation advises this while clients cannot be updated."""
    return on_a_monitor(ceph, "ceph: mute the health checks of the clients' key type",
                        "Debian's client libraries know only keys of the type aes", keys.CLIENTS_ACCEPTED,
                        tuple(command("health", "mute", code, "--sticky") for code in keys.CLIENT_CHECKS),
                        *needs)


def revoke_step(ceph: Topology, keyring: str, has_users: Predicate) -> Step:
    """It waits for the restart, because a running cinder-backup may still be the user cinder."""
    step = on_a_monitor(ceph, "ceph: revoke the user cinder's access to backups", "computes have its key",
                        has_users, (keys.importing(keyring, COMMAND_S),),
                        USERS, restart_of("api", "cinder-backup.service"))
    return replace(step, trailing=True)


def pool_steps(ceph: Topology, pools: tuple[str, ...]) -> tuple[Step, ...]:
    """The CRUSH rule, the racks and the pools. A pool that exists keeps its rule and size."""
    # An OSD creates its host in the right rack, but never moves a host that exists.
    racks = [on_a_monitor(ceph, f"ceph: move {node} to its rack", "replicas go to different racks",
                          health.placed(ceph, node),
                          (command("osd", "crush", "move", node, *artifacts.crush_parents(ceph, node)),),
                          start_of("ceph", OSDS)) for node in ceph.racks]
    rule = on_a_monitor(
        ceph, RULE, f"replicas go to different {ceph.failure_domain}s",
        Fact(health.CLUSTER, "rules", Test.HAS, ceph.rule),
        (command("osd", "crush", "rule", "create-replicated", ceph.rule, "default", ceph.failure_domain),),
        start_of("ceph", OSDS), *(step.name for step in racks))
    class_rules = list(_class_rules(ceph))
    class_rule_names = [step.name for step in class_rules]
    steps = [*racks, rule, *class_rules]
    for pool in pools:
        steps.append(on_a_monitor(ceph, creation_of(pool), "a client stores its RBD images there",
                                  health.pool_exists(pool), _create_pool(ceph, pool, len(pools)),
                                  RULE, *class_rule_names, start_of("ceph", MANAGERS)))
    for pool, device_class in ceph.spec.device_classes.items():
        move = on_a_monitor(ceph, f"ceph: move pool {pool} to its device class", "the cluster file names one",
                            device_classes.has_rule(pool, ceph.rule_of(pool)),
                            (command("osd", "pool", "set", pool, "crush_rule", ceph.rule_of(pool)),),
                            *class_rule_names, *map(creation_of, pools))
        steps.append(replace(move, only_if=device_classes.holds_groups(ceph, device_class),
                             refusal="add such disks, or merge groups first: ceph osd pool set POOL pg_num "
                                     "NUMBER, with pg_autoscale_mode off"))
    return tuple(steps)


def _create_pool(ceph: Topology, pool: str, pools: int) -> tuple[Run, ...]:
    """Without --bulk, the autoscaler shrinks an empty pool, and splits it as it fills."""
    classes = ceph.spec.device_classes
    if ceph.has_files:
        create = command("osd", "pool", "create", pool, "8", "--autoscale-mode=off")
    elif pool in classes:
        sharing = [name for name, kind in classes.items() if kind == classes[pool] and name != MANAGER_POOL]
        create = Run((*NODE_PYTHON, artifacts.CREATE_POOL, pool, ceph.rule_of(pool), classes[pool],
                      str(len(sharing)), "--bulk"), timeout_s=COMMAND_S)
    else:
        groups = ceph_pool.placement_groups(sum(ceph.osds.values()), pools)
        create = command("osd", "pool", "create", pool, str(groups), "--bulk")
    return (create,
            command("osd", "pool", "set", pool, "crush_rule", ceph.rule_of(pool)),
            command("osd", "pool", "set", pool, "size", str(REPLICAS)),
            command("osd", "pool", "set", pool, "min_size", str(MIN_SIZE)),
            Run(("rbd", "pool", "init", pool), timeout_s=START_S))


def _class_rules(ceph: Topology) -> Iterator[Step]:
    for name, rule in {name: ceph.rule_of(pool) for pool, name in ceph.spec.device_classes.items()}.items():
        step = on_a_monitor(
            ceph, f"{RULE} for class {name}", "a pool uses only OSDs of that class",
            Fact(health.CLUSTER, "rules", Test.HAS, rule),
            (command("osd", "crush", "rule", "create-replicated", rule, "default", ceph.failure_domain,
                     name),), RULE)
        yield replace(step, only_if=device_classes.holds_replicas(ceph, name),
                      refusal="add such disks, or correct an OSD's class with ceph osd crush rm-device-class "
                              "and set-device-class")


def rule_steps(ceph: Topology, pools: tuple[str, ...]) -> tuple[Step, ...]:
    """After the failure domain has changed: the pools that have our former rule get the new one."""
    def change(pool: str, after: str, *former: str) -> Step:
        return on_a_monitor(ceph, f"ceph: change the CRUSH rule of pool {pool}",
                            f"replicas go to different {ceph.failure_domain}s, so most data move",
                            All(tuple(health.replicated(pool, rule, sized=False) for rule in former)),
                            (command("osd", "pool", "set", pool, "crush_rule", ceph.rule_of(pool)),), RULE,
                            *(step.name for step in _class_rules(ceph)), after)

    # The manager creates its pool with the default rule, which has the first failure domain.
    return (*(change(pool, creation_of(pool), ceph.other_rule) for pool in pools),
            change(MANAGER_POOL, restart_of("ceph", MANAGERS), ceph.other_rule, DEFAULT_RULE))


def creation_of(pool: str) -> str:
    """The step that creates it."""
    return f"ceph: create pool {pool}"


def on_a_monitor(ceph: Topology, name: str, why: str, done: Predicate, requests: tuple[Request, ...],
                 *needs: str) -> Step:
    """A step for any one monitor in the quorum."""
    return Step(name, On.FIRST, dict.fromkeys(ceph.monitors, requests), why, unless=done,
                only_if=health.IN_QUORUM, refusal=NO_QUORUM,
                until=Gate(done, COMMAND_S), needs=needs)

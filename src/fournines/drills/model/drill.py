"""Drills and faults as data: what is injected, where, for how long, and how its effect is confirmed."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from fournines.cluster.topology import CONTROLLER, ROLES, Cluster


class Act(StrEnum):
    """An injection or an undo.

    The lab's driver performs those on machines and links; the others are in ``faults/node_requests.py``.
    """

    POWER_OFF = "power_off"
    POWER_ON = "power_on"
    FREEZE = "freeze"
    THAW = "thaw"
    THROTTLE = "throttle"   # limit the whole machine to a share of one CPU
    UNTHROTTLE = "unthrottle"
    CUT = "cut"             # take down the links to some networks
    PLUG_IN = "plug_in"
    KILL = "kill"           # SIGKILL to every process of a unit
    HANG = "hang"           # SIGSTOP to every process of a unit
    CONTINUE = "continue"
    STOP = "stop"           # a graceful stop
    START = "start"
    RESTART = "restart"
    DROP = "drop"           # packets of the other controllers, in the drill's own nftables table
    ACCEPT = "accept"
    BLACKHOLE = "swallow"     # silently drop packets to one port
    LOSE = "lose"           # drop a random share of those packets
    DELAY = "delay"         # outgoing packets on some networks
    HURRY = "hurry"         # remove that delay
    LIMIT = "limit"         # a unit's CPU or memory
    RELEASE = "release"
    MISCONFIGURE = "misconfigure"   # a drop-in for a unit, and a restart
    EXPIRE_CERTIFICATE = "expire_certificate"   # restart a unit with an expired certificate
    RESTORE = "restore"
    RAISE_ALARM = "raise_alarm"     # a broker's memory alarm
    CLEAR_ALARM = "clear_alarm"
    FILL = "fill"           # the file system of a directory
    EMPTY = "empty"
    SET_CLOCK = "set_clock"
    CORRECT_CLOCK = "correct_clock"
    STANDBY = "standby"     # Pacemaker moves all resources off the node
    ONLINE = "online"
    UNMANAGE = "unmanage"   # maintenance-mode: Pacemaker recovers nothing
    MANAGE = "manage"
    DETACH = "detach"       # DRBD's backing disks on one node, like a disk failure
    ATTACH = "attach"
    SUSPEND = "suspend"     # writes to a volume block, like a hung disk
    RESUME = "resume"
    UNREACH = "unreach"     # remove the route to the fence devices
    REACH = "reach"
    FALSIFY = "falsify"     # make the fence devices' passwords wrong
    RECTIFY = "rectify"
    NOTHING = "nothing"     # the drill without a fault


MACHINE_ACTS = frozenset({Act.POWER_OFF, Act.POWER_ON, Act.FREEZE, Act.THAW, Act.THROTTLE, Act.UNTHROTTLE})
LINK_ACTS = frozenset({Act.CUT, Act.PLUG_IN})


class Capability(StrEnum):
    """A class of faults.

    The environment must support it and, on real hosts, the cluster file must allow it.
    """

    POWER = "power"
    FREEZE = "freeze"
    THROTTLE = "throttle"
    LINKS = "cables"
    PROCESSES = "processes"   # signals and systemctl commands for a node's units
    PACKETS = "packets"       # rules in a node's packet filter
    DELAYS = "delays"         # netem in a node's kernel
    SETTINGS = "settings"     # drop-ins for units, which restart them
    LIMITS = "limits"         # a unit's CPU and memory limits
    DISKS = "disks"           # filling a dedicated data file system
    CLOCK = "clock"           # setting a node's clock
    CLUSTER = "cluster"       # operator commands for Pacemaker, DRBD and their volumes
    ROUTES = "routes"         # routes in a node's kernel


BEYOND_A_LAB = frozenset({Capability.DELAYS, Capability.LIMITS, Capability.DISKS, Capability.CLOCK})
"""What lab containers lack.

They share the host's kernel, clock and file system, and their systemd has no cgroup controllers.
"""


class Target(StrEnum):
    """Which nodes get the fault. It is resolved from the nodes' state when the drill begins."""

    VIP_HOLDER = "vip-holder"
    DATABASE_WRITER = "writer"
    CACHE_IN_USE = "cache-in-use"
    QUEUE_LEADER = "leader"         # the broker that leads the queue of the drill's own publisher
    API = "api"                     # the node where Pacemaker runs the APIs, else any controller
    NETWORK = "network-controller"  # the node where Pacemaker runs Neutron's agents
    ARBITRATOR = "arbitrator"       # the node that only votes
    GATEWAY = "gateway"             # the gateway node with the most router gateway ports
    NORTHBOUND_LEADER = "ovn-northbound-leader"
    SOUTHBOUND_LEADER = "ovn-southbound-leader"
    ETCD_LEADER = "etcd-leader"
    INSTANCE_HOST = "instance-host"   # the compute that runs the drill's instance
    RACK = "rack"                   # every node of a rack that does not run the drill's instance
    ONE = "one"                     # any candidate, chosen by the seed
    OTHER = "other"                 # not the VIP holder; for a second fault, not the first's target
    MINORITY = "minority"           # the largest minority, chosen by the seed
    MAJORITY = "majority"           # the smallest majority, chosen by the seed
    ALL = "all"                     # every candidate

    @property
    def is_drawn(self) -> bool:
        """Whether the seed chooses the node. For ``API`` that applies only to active-active."""
        return self in (Target.ONE, Target.OTHER, Target.API, Target.MINORITY, Target.MAJORITY)

    @property
    def is_several(self) -> bool:
        """Whether it may be more than one node."""
        return self in (Target.MINORITY, Target.MAJORITY, Target.ALL, Target.RACK)

    def how_many(self, controllers: int) -> int:
        """The number of nodes, out of that many candidates. 0 if they have no minority."""
        return {Target.MINORITY: (controllers - 1) // 2, Target.MAJORITY: controllers // 2 + 1,
                Target.ALL: controllers}.get(self, 1)


class Direction(StrEnum):
    """Which packets between the target and the other controllers are dropped."""

    HEARD = "heard"   # incoming only
    BOTH = "both"


class Effect(StrEnum):
    """What must be observed to confirm that a fault took effect."""

    IS_OFF = "is off"                       # reported by the driver, and the node's samples stop
    IS_FROZEN = "is frozen"                 # likewise
    HAS_NO_LINK = "has no link"             # every link that was cut is down
    PROCESSES_GONE = "processes gone"       # none of the earlier processes is left
    PROCESSES_STOPPED = "processes stopped"   # the earlier processes are all in state T
    IS_INACTIVE = "is inactive"             # or the unit was restarted with new processes
    PACKETS_DROPPED = "packets dropped"     # the counter of the drill's rule has increased
    PACKETS_DELAYED = "packets delayed"     # the netem queue has sent packets
    IS_THROTTLED = "is throttled"           # the kernel has throttled the unit
    IS_SLOW = "is slow"                     # the kernel has throttled the machine
    IS_MISCONFIGURED = "is misconfigured"   # the unit was restarted with the drill's drop-in
    HAS_EXPIRED = "has expired"             # NSS reports the unit's certificate as expired
    HAS_ALARM = "has a memory alarm"
    IS_FULL = "is full"
    CLOCK_IS_WRONG = "clock is wrong"       # by about the requested offset
    IS_STANDBY = "is in standby"
    IS_UNMANAGED = "is in maintenance"
    IS_DISKLESS = "is diskless"
    IS_SUSPENDED = "is suspended"           # a write to the volume blocks
    NO_ROUTE = "has no route"
    WRONG_PASSWORDS = "has wrong passwords"   # another file is mounted over each password
    NONE = "none"                           # the drill without a fault


SILENCING = frozenset({Effect.IS_OFF, Effect.IS_FROZEN})
"""Effects after which the machine sends nothing."""

FIXED_BY_PACEMAKER = SILENCING | {Effect.PROCESSES_STOPPED, Effect.IS_SUSPENDED}
"""Effects that Pacemaker ends by itself: it fences and reboots a lost node, and stops a resource whose
monitor times out.
"""


@dataclass(frozen=True, slots=True)
class Fault:
    """An injection and its undo. ``faults/kinds.py`` has one function for each kind."""

    inject: Act
    undo: Act
    """It must be harmless if the injection did not happen."""
    target: Target
    needs: frozenset[Capability]
    effect: Effect
    unit: str = ""
    """The systemd unit. A ``*`` stands for the instance that runs on the target."""
    networks: tuple[str, ...] = ()
    """The networks whose links or packets are affected. Empty for all."""
    direction: Direction | None = None
    peers: int = 0
    """How many other controllers' packets are dropped. 0 for all."""
    amount: int = 0
    """Percent of packets or CPU, milliseconds of delay, or seconds of clock offset."""
    setting: str = ""
    """A unit property, the lines of a drop-in, a directory or a port."""
    program: str = ""
    """If set, only the unit's processes with this name are affected."""
    role: str = CONTROLLER
    """The node role that a target must have. Empty for any node except an arbitrator."""

    def candidates(self, cluster: Cluster) -> tuple[str, ...]:
        """The nodes that it can be injected on."""
        return tuple(node.name for node in cluster.with_role(*((self.role,) if self.role else ROLES)))


@dataclass(frozen=True, slots=True)
class Drill:
    """One entry of the catalog. ``extent.py`` has the rules for faults on several nodes."""

    @property
    def needs(self) -> frozenset[Capability]:
        """The capabilities of all its faults."""
        return frozenset().union(*(each.needs for each in self.faults))

    @property
    def faults(self) -> tuple[Fault, ...]:
        """All its faults, in the order of injection."""
        return tuple(each for each in (self.beside, self.fault, self.then) if each is not None)

    @property
    def is_orderly(self) -> bool:
        """Whether it only stops or restarts units gracefully."""
        return all(fault.inject in (Act.STOP, Act.RESTART) for fault in self.faults)

    @property
    def needs_a_lab(self) -> bool:
        """Whether it combines a power loss with a second fault, or powers a majority off."""
        is_single = len(self.faults) == 1 and self.fault.target not in (Target.MAJORITY, Target.ALL)
        return Capability.POWER in self.needs and (self.rolling or not is_single)

    @property
    def injects(self) -> bool:
        """False for the drill that only watches, while a planned operation changes the cluster."""
        return self.fault.inject is not Act.NOTHING

    name: str
    summary: str
    fault: Fault
    baseline_s: float = 10.0
    """How long clients run before the fault."""
    observe_s: float = 20.0
    """How long the fault lasts."""
    converge_s: float = 180.0
    """How long the cluster may take to become healthy after the undo."""
    slow_s: float = 1.0
    """A response that takes longer counts as part of a gap."""
    layer: str = ""
    """The layer that the cluster must have."""
    pattern: str = ""
    """The pattern that this layer must have, if it matters."""
    service: str = ""
    """The optional service of this layer that the cluster must have."""
    chain: str = ""
    """The name of this failure in the timer chains. Empty if no chain predicts it."""
    lower_holds: bool = True
    """Whether the target is the node that the chains assume, so that their lower bounds apply."""
    then: Fault | None = None
    """A second fault, injected after the undo of the first while the cluster is still recovering."""
    then_layer: str = ""
    """The layer that the cluster must have for ``then``."""
    beside: Fault | None = None
    """A second fault, injected just before the first and undone with it."""
    rolling: bool = False
    """Repeat the fault on each other controller, each time after the cluster is healthy again."""
    blocks: bool = False
    """The cluster must not recover during the fault, and the recovery target counts from the undo.

    Either serving would risk split-brain (a surviving node may still serve reads), or Pacemaker is in
    maintenance mode.
    """
    self_heals: bool = False
    """The node ends the fault by itself, so its effect is confirmed only once."""
    during: str = ""
    """A shell command that runs on the operator's host. The fault lasts until it ends."""
    instance_within_s: float = 0.0
    """The recovery target of the paths into the drill's instance, if the fault restarts that."""

    def as_data(self) -> dict[str, object]:
        """Plain data for ``drill list --json``."""
        fault = self.fault
        return {"summary": self.summary, "target": fault.target.value, "inject": fault.inject.value,
                "undo": fault.undo.value, "effect": fault.effect.value, "unit": fault.unit,
                "networks": list(fault.networks), "needs": sorted(self.needs), "layer": self.layer,
                "pattern": self.pattern, "service": self.service, "predicted_by": self.chain,
                "amount": fault.amount, "setting": fault.setting, "program": fault.program,
                "role": fault.role,
                "then_layer": self.then_layer, "then": _second(self.then), "beside": _second(self.beside),
                "rolling": self.rolling, "blocks": self.blocks, "self_heals": self.self_heals}


def _second(fault: Fault | None) -> dict[str, object] | None:
    return None if fault is None else {"inject": fault.inject.value, "target": fault.target.value,
                                       "unit": fault.unit}

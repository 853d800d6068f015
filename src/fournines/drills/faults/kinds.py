"""The kinds of fault. Each has its injection, undo, capability and observable effect."""

from __future__ import annotations

from fournines.drills.model.drill import Act, Capability, Direction, Effect, Fault, Target


def power_off(target: Target) -> Fault:
    """The machine loses power."""
    return Fault(Act.POWER_OFF, Act.POWER_ON, target, frozenset({Capability.POWER}), Effect.IS_OFF)


def freeze(target: Target) -> Fault:
    """The machine executes nothing, and keeps its addresses and connections."""
    return Fault(Act.FREEZE, Act.THAW, target, frozenset({Capability.FREEZE}), Effect.IS_FROZEN)


def throttle(target: Target, percent: int) -> Fault:
    """The machine gets this share of one CPU. It is slow but still responds."""
    return Fault(Act.THROTTLE, Act.UNTHROTTLE, target, frozenset({Capability.THROTTLE}), Effect.IS_SLOW,
                 amount=percent)


def cut(target: Target, *networks: str) -> Fault:
    """The links to these networks go down. Without a name, all links do."""
    return Fault(Act.CUT, Act.PLUG_IN, target, frozenset({Capability.LINKS}), Effect.HAS_NO_LINK,
                 networks=networks)


def kill(target: Target, unit: str, program: str = "") -> Fault:
    """SIGKILL to the unit's processes, or those named ``program``. The undo starts it if systemd has not."""
    return Fault(Act.KILL, Act.START, target, frozenset({Capability.PROCESSES}), Effect.PROCESSES_GONE, unit,
                 program=program)


def hang(target: Target, unit: str, program: str = "") -> Fault:
    """SIGSTOP to the same processes. The kernel still accepts connections, which get no response."""
    return Fault(Act.HANG, Act.CONTINUE, target, frozenset({Capability.PROCESSES}), Effect.PROCESSES_STOPPED,
                 unit, program=program)


def stop(target: Target, unit: str) -> Fault:
    """The unit is stopped gracefully, as for maintenance."""
    return Fault(Act.STOP, Act.START, target, frozenset({Capability.PROCESSES}), Effect.IS_INACTIVE, unit)


def restart(target: Target, unit: str) -> Fault:
    """The unit is restarted gracefully."""
    return Fault(Act.RESTART, Act.START, target, frozenset({Capability.PROCESSES}), Effect.PROCESSES_GONE,
                 unit)


def drop(target: Target, direction: Direction, *networks: str) -> Fault:
    """Packets between the target and the other controllers are dropped on these networks, or on all.

    Links stay up, and clients reach every node.
    """
    return Fault(Act.DROP, Act.ACCEPT, target, frozenset({Capability.PACKETS}), Effect.PACKETS_DROPPED,
                 networks=networks, direction=direction)


def drop_of_one(target: Target, *networks: str) -> Fault:
    """No packet passes between the target and one other controller. Both reach all others."""
    return Fault(Act.DROP, Act.ACCEPT, target, frozenset({Capability.PACKETS}), Effect.PACKETS_DROPPED,
                 networks=networks, direction=Direction.BOTH, peers=1)


def lose(target: Target, percent: int, *networks: str) -> Fault:
    """This share of the packets between the target and the other controllers is lost, in both directions."""
    return Fault(Act.LOSE, Act.ACCEPT, target, frozenset({Capability.PACKETS}), Effect.PACKETS_DROPPED,
                 networks=networks, direction=Direction.BOTH, amount=percent)


def blackhole(target: Target, port: int) -> Fault:
    """Packets to a TCP port of the target are dropped silently, also those of established connections."""
    return Fault(Act.BLACKHOLE, Act.ACCEPT, target, frozenset({Capability.PACKETS}), Effect.PACKETS_DROPPED,
                 setting=f"tcp dport {port}")


def delay(target: Target, milliseconds: int, *networks: str) -> Fault:
    """Packets that the target sends on these networks are delayed."""
    return Fault(Act.DELAY, Act.HURRY, target, frozenset({Capability.DELAYS}), Effect.PACKETS_DELAYED,
                 networks=networks, amount=milliseconds)


def starve(target: Target, unit: str, percent: int) -> Fault:
    """The unit gets this share of one CPU."""
    return Fault(Act.LIMIT, Act.RELEASE, target, frozenset({Capability.LIMITS}), Effect.IS_THROTTLED, unit,
                 setting=f"CPUQuota={percent}%")


def no_memory(target: Target, unit: str, megabytes: int) -> Fault:
    """The unit's memory limit is so low that the kernel kills it."""
    return Fault(Act.LIMIT, Act.RELEASE, target, frozenset({Capability.LIMITS}), Effect.PROCESSES_GONE,
                 unit, setting=f"MemoryMax={megabytes}M")


def memory_alarm(target: Target, unit: str) -> Fault:
    """The broker in that unit raises its memory alarm and blocks publishers."""
    return Fault(Act.RAISE_ALARM, Act.CLEAR_ALARM, target, frozenset({Capability.PROCESSES}),
                 Effect.HAS_ALARM, unit)


def misconfigure(target: Target, unit: str, lines: str) -> Fault:
    """The unit is restarted with these lines in its ``[Service]``; ``{vip}`` stands for the address."""
    return Fault(Act.MISCONFIGURE, Act.RESTORE, target, frozenset({Capability.SETTINGS}),
                 Effect.IS_MISCONFIGURED, unit, setting=lines)


def expired_certificate(target: Target, unit: str, database: str) -> Fault:
    """The unit is restarted with a certificate that has expired, in a copy of its NSS ``database``."""
    return Fault(Act.EXPIRE_CERTIFICATE, Act.RESTORE, target, frozenset({Capability.SETTINGS}),
                 Effect.HAS_EXPIRED, unit, setting=database)


def read_only(target: Target, unit: str, directory: str) -> Fault:
    """The unit finds its data on a read-only file system when it starts, as after a bad disk's reboot."""
    return misconfigure(target, unit, f"ReadOnlyPaths={directory}")


def fill(target: Target, directory: str) -> Fault:
    """The directory's file system is filled.

    It must be dedicated to data, so that only one service is affected. ``{brick}`` stands for the node's
    GlusterFS brick.
    """
    return Fault(Act.FILL, Act.EMPTY, target, frozenset({Capability.DISKS}), Effect.IS_FULL,
                 setting=directory)


def set_clock(target: Target, seconds: int) -> Fault:
    """Time synchronization is stopped, and the clock jumps."""
    return Fault(Act.SET_CLOCK, Act.CORRECT_CLOCK, target, frozenset({Capability.CLOCK}),
                 Effect.CLOCK_IS_WRONG, amount=seconds)


def standby(target: Target) -> Fault:
    """An operator puts the node in standby."""
    return Fault(Act.STANDBY, Act.ONLINE, target, frozenset({Capability.CLUSTER}), Effect.IS_STANDBY)


def unmanage(target: Target) -> Fault:
    """An operator on that node puts the cluster in maintenance mode."""
    return Fault(Act.UNMANAGE, Act.MANAGE, target, frozenset({Capability.CLUSTER}), Effect.IS_UNMANAGED)


def detach(target: Target) -> Fault:
    """The backing disks of all DRBD volumes on the node are detached."""
    return Fault(Act.DETACH, Act.ATTACH, target, frozenset({Capability.CLUSTER}), Effect.IS_DISKLESS)


def suspend(target: Target, directory: str) -> Fault:
    """The volume that is mounted there hangs: writes block without an error."""
    return Fault(Act.SUSPEND, Act.RESUME, target, frozenset({Capability.CLUSTER}), Effect.IS_SUSPENDED,
                 setting=directory)


def unreach_fencing(target: Target) -> Fault:
    """The node loses its route to every fence device, and nothing else."""
    return Fault(Act.UNREACH, Act.REACH, target, frozenset({Capability.ROUTES}), Effect.NO_ROUTE)


def wrong_fencing_password(target: Target) -> Fault:
    """Every fence device rejects the node's password."""
    return Fault(Act.FALSIFY, Act.RECTIFY, target, frozenset({Capability.SETTINGS}), Effect.WRONG_PASSWORDS)

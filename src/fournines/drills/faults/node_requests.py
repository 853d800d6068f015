"""The requests that inject a fault inside a node, observe it, and undo it.

The undo is first armed on the node as a transient systemd timer, so the fault ends even if the runner dies.
"""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint.requests import Request, Run, Unit, UnitFacts, UnitProcesses, WriteFile
from fournines.drills.faults import memory_limit
from fournines.drills.faults.certificate_expiry import EXPIRE, EXPIRY_PROBE
from fournines.drills.faults.injection import Intervention
from fournines.drills.model.drill import Act, Direction, Effect

TABLE = "fournines_drill"
COUNTER = "dropped"
TIMER_PREFIX = "fournines-drill-"
LATE_S = 30.0           # the timer fires this long after the planned undo
TIMER_ACCURACY = "AccuracySec=1s"
FILLER, PROBE = ".fournines-drill-filler", ".fournines-drill-probe"
FILL_TIMEOUT_S = 60.0
START_TIMEOUT_S = 120.0
CLUSTER_TIMEOUT_S = 60.0   # Pacemaker's and DRBD's tools on a busy node
TIME_UNIT = "chrony.service"
UNLIMITED = {"MemoryMax": "infinity"}   # an empty value removes CPUQuota
# These are shell scripts, because the timer runs one command. Values are always passed as arguments. systemd
# does not start a unit that was killed too often until reset-failed. A unit that is not enabled belongs to
# Pacemaker, which may have moved it. Units that require this one were stopped with it, as Pacemaker is with
# Corosync. sbd is started only as their dependency.
_START = ('systemctl reset-failed -- "$1" 2>/dev/null; done=0; '
          'for unit in "$1" $(systemctl show --property=RequiredBy --value -- "$1"); do '
          '[ "$(systemctl show --property=RefuseManualStart --value -- "$unit")" = yes ] || '
          '! systemctl is-enabled --quiet -- "$unit" || systemctl start -- "$unit" || done=$?; done; '
          'exit $done')
# Match the control group too: the lab host and other containers have processes of the same name.
_SIGNAL_PROGRAM = ('found=1; for process in /proc/[0-9]*; do '
                   '{ read -r name < "$process/comm"; } 2>/dev/null && [ "$name" = "$3" ] && '
                   'grep -qsF "/$2" "$process/cgroup" && kill -s "$1" "${process#/proc/}" && found=0; '
                   'done; exit $found')
# Lift the limit at once, then restore the original by removing systemd's runtime drop-in.
_RELEASE = ('systemctl set-property --runtime -- "$1" "$2" && '
            'rm -f -- "/run/systemd/system.control/$1.d/50-${2%%=*}.conf" && systemctl daemon-reload && '
            '{ systemctl reset-failed -- "$1"; ! systemctl is-enabled --quiet -- "$1" || '
            'systemctl start --no-block -- "$1"; }')   # it may have hit its start limit
# With neither file, there is nothing to undo. The second marks an undo that is running or was interrupted.
_RESTORE = ('[ -e "$1" ] || [ -e "$1.undone" ] || { rm -rf -- "${1%.conf}"; exit 0; }; '
            'mv -f -- "$1" "$1.undone" 2>/dev/null; rm -rf -- "${1%.conf}"; '
            'systemctl daemon-reload && systemctl reset-failed -- "$2"; '
            'verb=restart; systemctl is-enabled --quiet -- "$2" || verb=try-restart; '
            'systemctl "$verb" --no-block -- "$2" && rm -f -- "$1.undone"')
_INTERFACE = "$(ip -o -4 address show to \"$1\" | awk '{print $2; exit}')"
_DELAY = (f'tc qdisc add dev "{_INTERFACE}" root netem delay "$2" || '
          '{ echo "needs a capability: no netem in the kernel of this node" >&2; exit 1; }')
_HURRY = ('for a; do set -- "$a"; '
          f'tc qdisc del dev "{_INTERFACE}" root netem 2>/dev/null; done; true')
# Only a file system that is dedicated to the service is filled: one mounted below /var/lib, or at the
# directory itself unless that is / or directly below it. /var also holds logs and Pacemaker's state, and a
# bind mount shares its file system with other data. The last bytes are written, not reserved: the service
# keeps writing, and fallocate may reserve nothing if it asks for too much.
_LAST_BYTES = 32 << 20
_FILL = ('case "$1:$(findmnt -n -r -o FSROOT,TARGET -T "$1")" in *":/ /var/lib/"?*|/?*/?*":/ $1") ;; *) '
         'echo "needs a capability: $1 is not on a dedicated file system, so it is not filled" >&2; '
         'exit 1;; esac; '
         f'fallocate -l "$(($(df --output=avail -B1 -- "$1" | tail -n 1) - {_LAST_BYTES}))" '
         f'-- "$1/{FILLER}" 2> /dev/null; cat /dev/zero >> "$1/{FILLER}" 2> /dev/null; [ -s "$1/{FILLER}" ]')
_CORRECT_CLOCK = 'systemctl start -- "$1" && sleep 2 && chronyc makestep'
_THROTTLED = ('cat "/sys/fs/cgroup/system.slice/$1/cpu.stat" "/sys/fs/cgroup/cpu/system.slice/$1/cpu.stat" '
              '"/sys/fs/cgroup/cpu,cpuacct/system.slice/$1/cpu.stat" 2>/dev/null | grep nr_throttled')
# A host route wins over the node's network route. prepend also puts it before an existing host route.
_UNREACH = 'for a; do ip route prepend unreachable "$a/32"; done'
_REACH = 'for a; do ip route del unreachable "$a/32" 2>/dev/null; done; true'
# A bind mount copies and changes no secret, and a reboot removes it.
_WRONG = "/run/fournines-drill-password"
_FALSIFY = f'set -e; echo wrong > {_WRONG}; for file in "$1"/*; do mount --bind {_WRONG} "$file"; done'
_RECTIFY = ('for file in "$1"/*; do ! mountpoint -q -- "$file" || umount --lazy -- "$file" || exit; done; '
            f'rm -f {_WRONG}')
_FALSIFIED = 'for file in "$1"/*; do mountpoint -q -- "$file" && echo wrong || echo right; done'
_MAINTENANCE = ("crm_attribute", "--name", "maintenance-mode")
_DETACH = ("drbdadm", "detach", "--force", "all")
_ATTACH = ("drbdadm", "adjust", "all")   # attaches only what is detached
# Without a mount this would freeze the root file system, and then the undo could not run.
_SUSPEND = ('mountpoint -q -- "$1" || { echo "no volume is mounted at $1" >&2; exit 1; }; '
            'fsfreeze --freeze "$1"')
# A writer to a frozen file system cannot be killed, so the probe removes its own file after the thaw.
_IS_SUSPENDED = (f'(: > "$1/{PROBE}"; rm -f -- "$1/{PROBE}") < /dev/null > /dev/null 2>&1 & sleep 1; '
                 'if kill -0 $! 2> /dev/null; then echo suspended; fi')
FORGIVE = Run(("crm_resource", "--cleanup"), timeout_s=CLUSTER_TIMEOUT_S)
_EMPTY_TABLE = f"add table inet {TABLE}; delete table inet {TABLE}"   # works even if there is no such table


def requests(injection: Intervention) -> tuple[Request, ...]:
    """The requests that perform an injection or an undo. An undo is harmless if there is no fault."""
    match injection.act:
        case Act.KILL | Act.HANG:
            return (_signal("KILL" if injection.act is Act.KILL else "STOP", injection.unit,
                            injection.program),)
        case Act.STOP | Act.RESTART:
            return (Unit(injection.act.value, injection.unit),)
        case Act.START:
            return (Run(by_itself(injection), timeout_s=START_TIMEOUT_S),)
        case Act.CONTINUE | Act.CLEAR_ALARM:
            return (Run(by_itself(injection), check=False),)   # fails if the process has ended
        case Act.RAISE_ALARM:
            return (Run(memory_limit.asked(injection.addresses[0], memory_limit.RAISE)),)
        case Act.DROP | Act.LOSE | Act.BLACKHOLE:
            return (Run(("nft", "-f", "-"), stdin=rules(injection)),)
        case Act.LIMIT:
            return (Run(("systemctl", "set-property", "--runtime", "--", injection.unit, injection.setting)),)
        case Act.MISCONFIGURE:
            return _restarted_with(injection.unit, injection.setting)
        case Act.EXPIRE_CERTIFICATE:
            copy = drop_in(injection.unit).removesuffix(".conf")
            return (Run(("sh", "-c", EXPIRE, "sh", copy, injection.setting), timeout_s=CLUSTER_TIMEOUT_S),
                    *_restarted_with(injection.unit, f"BindPaths={copy}:{injection.setting}"))
        case Act.DELAY:
            return tuple(Run(("sh", "-c", _DELAY, "sh", address, f"{injection.amount}ms"))
                         for address in injection.addresses)
        case Act.FILL:
            return (Run(("sh", "-c", _FILL, "sh", injection.setting), timeout_s=FILL_TIMEOUT_S),)
        case Act.SET_CLOCK:
            return (Unit("stop", TIME_UNIT), Run(("date", f"--set=now + {injection.amount} seconds")))
        case Act.STANDBY:
            return (Run(("crm_standby", "--update", "on"), timeout_s=CLUSTER_TIMEOUT_S),)
        case Act.UNMANAGE:
            return (Run((*_MAINTENANCE, "--update", "true"), timeout_s=CLUSTER_TIMEOUT_S),)
        case Act.DETACH:
            return (Run(_DETACH, timeout_s=CLUSTER_TIMEOUT_S),)
        case Act.SUSPEND:   # it flushes dirty pages first
            return (Run(("sh", "-c", _SUSPEND, "sh", injection.setting), timeout_s=FILL_TIMEOUT_S),)
        case Act.RESUME:
            return (Run(by_itself(injection), check=False),)   # fails if nothing is frozen
        case Act.UNREACH:
            return (Run(("sh", "-c", _UNREACH, "sh", *injection.addresses)),)
        case Act.FALSIFY:
            return (Run(("sh", "-c", _FALSIFY, "sh", injection.setting)),)
        case Act.ONLINE | Act.MANAGE | Act.ATTACH | Act.RECTIFY:
            return (Run(by_itself(injection), timeout_s=CLUSTER_TIMEOUT_S),)
        case Act.REACH | Act.ACCEPT | Act.RELEASE | Act.RESTORE | Act.HURRY | Act.EMPTY | Act.CORRECT_CLOCK:
            return (Run(by_itself(injection)),)
    raise ValueError(f"{injection.act} is not done on a node")


def by_itself(undo: Intervention) -> tuple[str, ...]:
    """The undo as one command, for the node's timer."""
    match undo.act:
        case Act.CONTINUE:
            return _signal("CONT", undo.unit).argv
        case Act.START:
            return ("sh", "-c", _START, "sh", undo.unit)
        case Act.ACCEPT:
            return ("nft", _EMPTY_TABLE)
        case Act.RELEASE:
            name = undo.setting.partition("=")[0]
            return ("sh", "-c", _RELEASE, "sh", undo.unit, f"{name}={UNLIMITED.get(name, '')}")
        case Act.RESTORE:
            return ("sh", "-c", _RESTORE, "sh", drop_in(undo.unit), undo.unit)
        case Act.HURRY:
            return ("sh", "-c", _HURRY, "sh", *undo.addresses)
        case Act.EMPTY:
            return ("rm", "-f", "--", f"{undo.setting}/{FILLER}")
        case Act.ONLINE:
            return ("crm_standby", "--delete")
        case Act.MANAGE:
            return (*_MAINTENANCE, "--delete")
        case Act.ATTACH:
            return _ATTACH
        case Act.RESUME:
            return ("fsfreeze", "--unfreeze", undo.setting)
        case Act.REACH:
            return ("sh", "-c", _REACH, "sh", *undo.addresses)
        case Act.RECTIFY:
            return ("sh", "-c", _RECTIFY, "sh", undo.setting)
        case Act.CLEAR_ALARM:
            return memory_limit.asked(undo.addresses[0], memory_limit.CLEAR)
        case Act.CORRECT_CLOCK:
            return ("sh", "-c", _CORRECT_CLOCK, "sh", TIME_UNIT)
    raise ValueError(f"{undo.act} is not an undo on a node")


def _restarted_with(unit: str, lines: str) -> tuple[Request, ...]:
    """Does not wait for the start, which may fail. The drill observes the result."""
    return (WriteFile(drop_in(unit), f"[Service]\n{lines}\n".encode()), Unit("daemon-reload"),
            Run(("systemctl", "restart", "--no-block", "--", unit)))


def drop_in(unit: str) -> str:
    """The drill's drop-in, below /run so that a reboot removes it. Its files are in a directory beside it."""
    return f"/run/systemd/system/{unit}.d/90-fournines-drill.conf"


def making_s(injection: Intervention) -> float:
    """How long the injection may take. A graceful stop can be slow."""
    return sum(request.timeout_s for request in requests(injection) if isinstance(request, Unit))


def arm(undo: Intervention, after_s: float) -> Request:
    """Start the timer that undoes the fault after ``after_s``.

    ``$`` is escaped, or systemd would expand it.
    """
    return Run(("systemd-run", f"--unit={undo.timer}", f"--on-active={after_s:.0f}s",
                f"--timer-property={TIMER_ACCURACY}", "--collect",
                "--description=Undo a fault of fournines drill", "--",
                *(word.replace("$", "$$") for word in by_itself(undo))))


def disarm(undo: Intervention) -> tuple[Request, ...]:
    """Stop the timer if it exists, then report its state."""
    timer = f"{undo.timer}.timer"
    return (Run(("systemctl", "stop", timer), check=False), UnitFacts((timer,)))


def probe(effect: Effect, injection: Intervention) -> tuple[Request, ...]:
    """The requests whose replies ``effects.py`` evaluates."""
    match effect:
        case Effect.IS_MISCONFIGURED:
            return (Run(("systemctl", "show", "--property=DropInPaths", "--value", "--", injection.unit)),)
        case Effect.HAS_EXPIRED:
            return (Run(("sh", "-c", EXPIRY_PROBE, "sh", injection.unit, injection.setting)),)
        case Effect.IS_THROTTLED:
            return (Run(("sh", "-c", _THROTTLED, "sh", injection.unit)),)
        case Effect.PACKETS_DELAYED:
            return (Run(("tc", "-s", "qdisc", "show")),)
        case Effect.IS_FULL:
            return (Run(("df", "--output=pcent", "--", injection.setting)),)
        case Effect.CLOCK_IS_WRONG:
            return (Run(("date", "+%s")),)
        case Effect.IS_STANDBY:
            return (Run(("crm_standby", "--query", "--quiet"), check=False, timeout_s=CLUSTER_TIMEOUT_S),)
        case Effect.IS_UNMANAGED:
            return (Run((*_MAINTENANCE, "--query", "--quiet"), check=False, timeout_s=CLUSTER_TIMEOUT_S),)
        case Effect.IS_DISKLESS:
            return (Run(("cat", "/proc/drbd")),)
        case Effect.IS_SUSPENDED:
            return (Run(("sh", "-c", _IS_SUSPENDED, "sh", injection.setting)),)
        case Effect.NO_ROUTE:
            return (Run(("ip", "-4", "route", "show", "type", "unreachable")),)
        case Effect.WRONG_PASSWORDS:
            return (Run(("sh", "-c", _FALSIFIED, "sh", injection.setting)),)
        case Effect.HAS_ALARM:
            return (Run(memory_limit.asked(injection.addresses[0], memory_limit.PROBE)),)
    if effect is Effect.PACKETS_DROPPED:
        return (Run(("nft", "--json", "list", "counter", "inet", TABLE, COUNTER)),)
    return (UnitFacts((injection.unit,)), UnitProcesses(injection.unit))


def rules(injection: Intervention) -> str:
    """The drill's own nftables table, replacing an earlier one. The rest of the ruleset is never flushed."""
    if injection.act is Act.BLACKHOLE:
        chains = [_chain("input", "daddr", injection.addresses, f"{injection.setting} ")]
    else:
        chance = f"numgen random mod 100 < {injection.amount} " if injection.act is Act.LOSE else ""
        chains = [_chain("input", "saddr", injection.peers, chance)]
        if injection.direction is Direction.BOTH:
            chains.append(_chain("output", "daddr", injection.peers, chance))
    return (f"{_EMPTY_TABLE}\ntable inet {TABLE} {{\n counter {COUNTER} {{ }}\n" + "".join(chains) + "}\n")


def _chain(hook: str, field: str, addresses: Iterable[str], which: str) -> str:
    """Runs before connection tracking, so that it affects established connections.

    ``which`` narrows the match.
    """
    return (f" chain {hook} {{\n  type filter hook {hook} priority -300; policy accept;\n"
            f"  ip {field} {{ {', '.join(addresses)} }} {which}counter name {COUNTER} drop\n }}\n")


def _signal(name: str, unit: str, program: str = "") -> Run:
    if program:
        return Run(("sh", "-c", _SIGNAL_PROGRAM, "sh", name, unit, program))
    return Run(("systemctl", "kill", f"--signal={name}", "--kill-who=all", "--", unit))

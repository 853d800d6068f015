"""Run as a script: start a node in its control groups, or enter a running one. Standard library only.

    python3 -I -S join.py start GROUP_DIRECTORY... -- COMMAND ARGUMENT...
    python3 -I -S join.py enter MACHINE_STATE -- COMMAND ARGUMENT...

``enter`` reads the node's init from the driver's state file, so the same command works after a power cycle.
The process inside joins the node's control groups and freezes with the node. Its parent outside does not, so
that it can always be killed: a process frozen by cgroup v1 cannot. A machine with its own kernel is entered
with the SSH command in its state file.
"""

from __future__ import annotations

import json
import os
import shlex
import socket
import sys

ENVIRONMENT = ("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
               "HOME=/root", "LANG=C.UTF-8", "LC_ALL=C.UTF-8")
# Runs inside the node: joins the groups opened outside, then execs the command. If that fails, it exits as a
# shell would. It forks instead of nsenter, which stops itself whenever its child is stopped. A shutdown stops
# all processes before it kills them, and the node cannot exit until that child has been reaped.
INSIDE = """import os, sys
count = int(sys.argv[1])
if child := os.fork():
    import signal
    for number in (signal.SIGINT, signal.SIGPIPE):
        signal.signal(number, signal.SIG_DFL)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code < 0:
        os.kill(os.getpid(), -code)
    os._exit(code)
for group in map(int, sys.argv[2:2 + count]):
    os.write(group, b"0")
    os.close(group)
os.chdir("/root")
command = sys.argv[2 + count:]
try:
    os.execvp(command[0], command)
except OSError as problem:
    print(f"{command[0]}: {problem.strerror}", file=sys.stderr)
    sys.exit(127 if isinstance(problem, FileNotFoundError) else 126)
"""


def start(groups: list[str], command: list[str]) -> None:
    """Join the groups and exec the command. Notifies the socket after joining, so that the starter can take
    an empty group to mean that the machine has exited."""
    for directory in groups:
        with open(os.path.join(directory, "cgroup.procs"), "w", encoding="ascii") as procs:
            procs.write("0")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as starter:
        starter.sendto(b"", os.environ["NOTIFY_SOCKET"])
    os.execvp(command[0], command)  # noqa: S606 - no shell is wanted


def _is_running(pid: int, started: int) -> bool:
    """The start time tells a process from a later one with the same PID."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
            return int(file.read().rpartition(")")[2].split()[19]) == started
    except (FileNotFoundError, ProcessLookupError):
        return False


def enter(state: str, command: list[str]) -> None:
    """Exec the command in the node."""
    with open(state, encoding="utf-8") as file:
        machine = json.load(file)
    if not machine["init"] or not _is_running(*machine["init"]):
        raise OSError("it is powered off")
    pid, _ = machine["init"]
    if transport := machine.get("door"):
        terminal = ["-t"] if command and os.isatty(0) and os.isatty(1) else []
        os.execvp(transport[0], [*transport[:-1], *terminal, transport[-1],  # noqa: S606 - as above
                                 *([shlex.join(command)] if command else [])])
    groups = [os.open(os.path.join(directory, "cgroup.procs"), os.O_WRONLY)
              for directory in machine["visitors"]]
    for descriptor in groups:
        os.set_inheritable(descriptor, True)
    terminal = [f"TERM={os.environ['TERM']}"] if "TERM" in os.environ else []
    os.execvp("nsenter", [  # noqa: S606 - no shell is wanted
        "nsenter", f"--target={pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup",
        "--no-fork", "--", "env", "-i", *ENVIRONMENT, *terminal,
        "python3", "-I", "-S", "-c", INSIDE, str(len(groups)), *map(str, groups),
        *(command or ["bash", "--login"])])


def main(words: list[str]) -> None:
    """See the module's docstring."""
    end = words.index("--")
    if words[0] == "start":
        start(words[1:end], words[end + 1:])
    else:
        enter(words[1], words[end + 1:])


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except (OSError, ValueError) as problem:
        sys.exit(f"cannot enter the machine: {problem}")

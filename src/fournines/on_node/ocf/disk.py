"""Detects a hung disk: a separate process writes a block every second, and records when each write started.

A hung device returns no error. A process that writes to it blocks and cannot be killed, and Pacemaker would
never get the result of an agent in that state (its mainloop.c, ``child_timeout_callback``: "will not die").
So the agent only reads the writer's state file, which is in memory.

    python3 -IS disk.py DIRECTORY NOTES     writes until the state file or the test file is removed
"""

from __future__ import annotations

import errno
import fcntl
import mmap
import os
import sys
import time

FILE, BLOCK = ".fournines-disk", 4096
EVERY_S, PAUSE_S = 1.0, 0.1
FULL = (errno.ENOSPC, errno.EDQUOT)   # such a disk still responds, and moving its data would not help
DRBD = "147"   # its major number; see the kernel's devices.txt
BOOT_S = 180.0   # roughly how long a fenced node takes to serve again


class Writes:
    """The state of the test writes to a directory. ``notes`` is the state file, on a tmpfs."""

    def __init__(self, notes: str) -> None:
        self._notes, self._given_up = notes, f"{notes}.given-up"

    def begin(self, directory: str) -> None:
        """Start the writer process unless it is running."""
        os.makedirs(os.path.dirname(self._notes), exist_ok=True)
        with open(self._notes, "a", encoding="utf-8") as file:
            if not is_ours(file.fileno()):
                return
            file.truncate(0)   # left by a writer that was killed
        # Pacemaker reads an agent's output until every process has closed it
        null = os.open(os.devnull, os.O_RDWR)
        os.posix_spawn(sys.executable, (sys.executable, "-IS", __file__, directory, self._notes), {},
                       file_actions=[(os.POSIX_SPAWN_DUP2, null, number) for number in range(3)], setsid=True)
        os.close(null)

    def end(self) -> None:
        """Make the writer exit before its next write."""
        for path in (self._notes, self._given_up):
            try:
                os.unlink(path)
            except FileNotFoundError:
                pass

    @property
    def failure(self) -> str:
        """The error of the last write, or an empty string."""
        return text_of(self._notes).partition(" ")[2]

    def give_up(self, directory: str, within_s: float) -> bool:
        """Wait until the current write ends or exceeds ``within_s``. Record and return whether it exceeded
        it."""
        while since := self._since():
            lasts_s = time.monotonic() - float(since)
            if lasts_s > within_s:
                if has_to_stay(directory, lasts_s):
                    return False
                with open(self._given_up, "w", encoding="utf-8") as file:
                    file.write(since)
                return True
            time.sleep(PAUSE_S)
        return False

    @property
    def are_given_up(self) -> bool:
        """Whether the write that exceeded its limit is still pending."""
        since = self._since()
        return bool(since) and since == text_of(self._given_up)

    def _since(self) -> str:
        """The monotonic start time of the pending write, or an empty string."""
        return text_of(self._notes).partition(" ")[0]


def text_of(path: str) -> str:
    """A file's text, or an empty string if it does not exist."""
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def has_to_stay(directory: str, lasts_s: float) -> bool:
    """Whether ``directory`` is on DRBD, and DRBD's state shows that failing over after a write this slow
    would leave the working node."""
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        devices = [words[2] for line in file if (words := line.split())[4] == directory]
    major, _, minor = devices[-1].partition(":") if devices else ("", "", "")
    if major != DRBD:
        return False
    with open("/proc/drbd", encoding="utf-8") as file:
        text = file.read()
    return holds_back(text, minor) or is_worth_waiting(text, minor, lasts_s)


def holds_back(text: str, minor: str) -> bool:
    """Whether /proc/drbd shows that writes wait for the peer, and will resume once it is disconnected or
    fenced. That is so if I/O is suspended (the flags start with s, not r) or acknowledgements are pending
    (pe). A write that waits only for the local disk shows neither."""
    lines = iter(text.splitlines())
    for line in lines:
        if line.lstrip().startswith(f"{minor}: cs:"):
            pending = [word for word in next(lines, "").split() if word.startswith("pe:")]
            return line.split()[-1].startswith("s") or pending not in ([], ["pe:0"])
    return False


def is_worth_waiting(text: str, minor: str, lasts_s: float) -> bool:
    """Whether /proc/drbd shows that the peer is not up to date, so that it could not take over. The service
    would be down until this node has rebooted, and the disk may recover in that time."""
    alone = any(line.lstrip().startswith(f"{minor}: cs:") and "/UpToDate " not in line
                for line in text.splitlines())
    return alone and lasts_s < BOOT_S


def is_ours(descriptor: int) -> bool:
    """Try to lock the state file, and return whether that worked. The writer holds the lock while it runs."""
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def write(path: str, block: mmap.mmap, flags: int) -> None:
    """Write and sync, as a database commit does."""
    descriptor = os.open(path, os.O_RDWR | os.O_DSYNC | flags, 0o600)
    try:
        os.pwrite(descriptor, block, 0)
    finally:
        os.close(descriptor)


def note(notes: int, text: str) -> None:
    """Replace the recorded state. A concurrent reader sees it empty, never partial."""
    os.ftruncate(notes, 0)
    os.pwrite(notes, text.encode(), 0)


def main(directory: str, path: str) -> None:
    """Only the first write creates the file. If it is missing later, the volume was unmounted."""
    notes, block = os.open(path, os.O_RDWR), mmap.mmap(-1, BLOCK)
    if not is_ours(notes):
        return
    # Bypass the page cache, where a writer can block on other disks. Not every file system supports that.
    made, direct, refused = os.O_CREAT, os.O_DIRECT, ""
    while os.fstat(notes).st_nlink:
        if not refused:   # an error stays recorded until a write succeeds
            note(notes, str(time.monotonic()))
        try:
            write(os.path.join(directory, FILE), block, made | direct)
            made, refused = 0, ""
        except FileNotFoundError:
            break
        except OSError as problem:
            if problem.errno == errno.EINVAL and direct:
                direct = 0
                continue
            refused = "" if problem.errno in FULL else f" {problem.strerror}"
        note(notes, refused)
        time.sleep(EVERY_S)
    note(notes, "")


if __name__ == "__main__":
    main(*sys.argv[1:])

"""Run commands with a timeout, and keep the end of their output."""

from __future__ import annotations

import contextlib
import os
import pwd
import signal
import subprocess
import threading
import time

from fournines.on_node.agent import Refusal

TYPE_CHECKING = False   # importing typing would take longer than most requests
if TYPE_CHECKING:
    from typing import IO, Any

    from fournines.on_node.agent import Facts

OUTPUT_LIMIT = 1 << 20        # bytes kept from the end of each of stdout and stderr
REASON_LIMIT = 4000           # characters of a command's output in an error message
PIPE_GRACE_S = 1.0            # how long to keep reading if a daemon has inherited the command's output
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


class Batch:
    """The processes of one batch, so that it can be cancelled."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.running: set[subprocess.Popen[bytes]] = set()
        self.cancelled = False

    def start(self, argv: list[str], **options: Any) -> subprocess.Popen[bytes]:
        """Popen as the leader of a new session, remembered until ``forget``."""
        with self.lock:
            if self.cancelled:
                raise Refusal("cancelled")
            process: subprocess.Popen[bytes] = subprocess.Popen(argv, start_new_session=True, cwd="/",
                                                                **options)
            self.running.add(process)
            return process

    def forget(self, process: subprocess.Popen[bytes]) -> None:
        with self.lock:
            self.running.discard(process)

    def cancel(self) -> None:
        with self.lock:
            self.cancelled = True
            for process in self.running:
                kill_group(process)


def kill_group(process: subprocess.Popen[bytes]) -> None:
    """Kill the process group. This is safe only until the leader is reaped and its PID can be reused."""
    if process.returncode is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


class Tail(threading.Thread):
    """Reads a stream to its end and keeps the last OUTPUT_LIMIT bytes."""

    def __init__(self, stream: IO[bytes]) -> None:
        super().__init__(daemon=True)
        self.stream = stream
        self.kept = bytearray()
        self.cut = False
        self.start()

    def run(self) -> None:
        with contextlib.suppress(OSError, ValueError), self.stream:
            while True:
                piece = os.read(self.stream.fileno(), 65536)
                if not piece:
                    return
                self.kept += piece
                if len(self.kept) > OUTPUT_LIMIT:
                    self.cut = True
                    del self.kept[:-OUTPUT_LIMIT]

    def text(self) -> str:
        return bytes(self.kept).decode("utf-8", "replace")


def feed(stream: IO[bytes], data: bytes) -> None:
    """Write a command's stdin. It is no error if the command does not read it."""
    with contextlib.suppress(OSError):
        stream.write(data)
    with contextlib.suppress(OSError):
        stream.close()


def identity(user: str) -> tuple[dict[str, Any], dict[str, str]]:
    """The Popen options and environment for ``user``. Empty means the agent's own user."""
    account = pwd.getpwuid(os.getuid())
    options: dict[str, Any] = {}
    if user:
        try:
            account = pwd.getpwnam(user)
        except KeyError:
            raise Refusal(f"there is no user {user} on this node") from None
        if account.pw_uid != os.getuid():
            groups = os.getgrouplist(user, account.pw_gid)
            options = {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": groups}
    env = {"PATH": PATH, "LANG": "C.UTF-8", "HOME": account.pw_dir}
    if user:
        env.update(USER=user, LOGNAME=user)
    return options, env


def execute(batch: Batch, argv: list[str], stdin: str = "", env: dict[str, str] | None = None, user: str = "",
            timeout_s: float = 30.0) -> tuple[int, str, str]:
    """Run ``argv`` and return (returncode, stdout, stderr). A timeout kills its process group."""
    options, environment = identity(user)
    environment.update(env or {})
    source = subprocess.PIPE if stdin else subprocess.DEVNULL
    try:
        process = batch.start(argv, stdin=source, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env=environment, **options)
    except OSError as problem:
        raise Refusal(f"{argv[0]} cannot be started: {problem.strerror}") from None
    tails = [Tail(stream) for stream in (process.stdout, process.stderr) if stream is not None]
    try:
        if stdin:
            threading.Thread(target=feed, args=(process.stdin, stdin.encode()), daemon=True).start()
        try:
            process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            kill_group(process)
            process.wait()
            join_all(tails)
            said = words(tails[1].text() or tails[0].text())
            raise Refusal(f"{argv[0]} was killed: not done within {timeout_s:g} s{said}") from None
        join_all(tails)
    finally:
        batch.forget(process)
    if batch.cancelled:
        raise Refusal("cancelled")
    if tails[0].cut and process.returncode == 0:   # the caller would mistake truncated output for all of it
        raise Refusal(f"{argv[0]} printed more than {OUTPUT_LIMIT >> 20} MiB")
    return process.returncode, tails[0].text(), tails[1].text()


def join_all(tails: list[Tail]) -> None:
    """Wait for the streams to end, but not for a daemon that keeps them open."""
    deadline = time.monotonic() + PIPE_GRACE_S
    for tail in tails:
        tail.join(max(0.0, deadline - time.monotonic()))


def words(text: str) -> str:
    """A command's output after ``: ``, or an empty string.

    Long output keeps both ends. The cause is usually last, but Python programs print more errors at exit.
    """
    text = text.strip()
    if len(text) > REASON_LIMIT:
        head = REASON_LIMIT // 4
        text = f"{text[:head]}\n[...]\n{text[head - REASON_LIMIT:]}"
    return ": " + text if text else ""


def ended(code: int) -> str:
    return f"exited with {code}" if code >= 0 else f"was killed by {signal.Signals(-code).name}"


def must(batch: Batch, argv: list[str], timeout_s: float = 30.0, env: dict[str, str] | None = None) -> str:
    """Return the stdout of a command, or raise ``Refusal`` if it fails."""
    code, out, err = execute(batch, argv, env=env, timeout_s=timeout_s)
    if code != 0:
        raise Refusal(f"{argv[0]} {ended(code)}{words(err or out)}")
    return out


def run(batch: Batch, argv: list[str], stdin: str, env: dict[str, str], user: str, timeout_s: float,
        check: bool) -> Facts:
    code, out, err = execute(batch, argv, stdin, env, user, timeout_s)
    if check and code != 0:
        raise Refusal(f"{argv[0]} {ended(code)}{words(err or out)}")
    return {"rc": code, "stdout": out, "stderr": err}

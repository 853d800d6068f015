"""A command that connects stdin and stdout to an address: OpenSSH's ProxyCommand in the lab's network."""

from __future__ import annotations

CONNECT_TIMEOUT_S = 10


def dial(address: str, port: str) -> tuple[str, ...]:
    """The command, to be run behind ``nsenter``.

    socat starts in a third of Python's time, and every login waits for it. TCP keepalive detects a machine
    that was reset, because OpenSSH sends no probes before the login completes. A frozen machine is given 20
    minutes.
    """
    return ("socat", "-", f"TCP4:{address}:{port},connect-timeout={CONNECT_TIMEOUT_S},"
            "keepalive,keepidle=2,keepintvl=10,keepcnt=127")

"""TCP listeners whose members speak TLS: their health checks, and tunnels for clients without TLS."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Listener
from fournines.cluster.timers import Timers
from fournines.formats import haproxy
from fournines.layers.common.layer import Site
from fournines.layers.haproxy.tls_config import NODE, Line

_MUTUAL: Line = ("verify", "required", "ca-file", NODE.ca, "crt", NODE.certificate)
_CACHE_HANDSHAKE_MS = 750


def check_timeouts(timers: Timers, listener: Listener) -> Iterator[Line]:
    """``timeout connect`` includes the TLS handshake, for which a busy member needs longer than its kernel
    needs to accept. HAProxy still limits it to the check's interval. A longer timeout also delays the
    detection of a dead node, so memcached, whose handshake waits for no other work, gets less."""
    if listener.member_tls:
        timeout_ms = timers.ms(f"haproxy.{listener.kind}.check")
        if listener.kind == "cache":
            timeout_ms = min(timeout_ms, max(timers.ms("haproxy.connect"), _CACHE_HANDSHAKE_MS))
        yield ("timeout", "connect", f"{timeout_ms}ms")


def check_options(listener: Listener) -> Line:
    """The server options for a health check over TLS. They go on ``default-server``, where HAProxy 3.0
    ignores ``tcp-ut``."""
    return ("check-ssl", *_MUTUAL) if listener.member_tls else ()


def check_connect(listener: Listener) -> Line:
    """The first rule of a ``tcp-check``, which ignores ``check-ssl``."""
    return ("tcp-check", "connect", *(("ssl",) if listener.member_tls else ()))


def tunnels(site: Site, listener: Listener, options: Line) -> Iterator[haproxy.Section]:
    """A tunnel leads to the VIP, so that its holder alone chooses the member. ``options`` apply to the TCP
    sockets."""
    if not listener.tunnel:
        return
    vip = site.cluster.vips[listener.vip].address
    yield haproxy.section("listen", f"{listener.name}_tunnel", (
        *(("bind", address) for address in listener.tunnel),
        ("mode", "tcp"),
        ("no", "log"),
        ("timeout", "connect", f"{site.timers.ms(f'haproxy.{listener.kind}.check')}ms"),   # with handshake
        ("retries", 0),   # a write that arrives after its client has given up could undo a newer one
        *(("timeout", side, f"{site.timers.ms(f'haproxy.tunnel.{side}')}ms")
          for side in ("client", "server")),
        ("server", "vip", f"{vip}:{listener.port}", "ssl", *_MUTUAL, *options)))

"""TLS for the HTTP listeners: on the VIPs, and from one controller to another.

The APIs themselves speak plain HTTP, and only on their own node. Each HAProxy terminates TLS from the
others in front of them, so renewing a certificate restarts no API.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Listener
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Node, Stage, Vip
from fournines.formats import haproxy
from fournines.formats.document import Scalar
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site

NODE = tls.Identity("/etc/haproxy/tls", combined=True)
SOCKET = "/run/haproxy/certificates.sock"
SCRIPT = "/usr/lib/fournines/haproxy_certificates.py"
_HELLO_WAIT = "10s"   # both a ClientHello and an HTTP request end the wait with their first packet
_CIPHERS = "ECDHE+AESGCM:ECDHE+CHACHA20"   # for TLS 1.2; all of TLS 1.3's are good

Line = tuple[Scalar, ...]


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """The certificates, and the script that loads renewed ones."""
    if not site.cluster.tls.apis:
        return ()
    return (*NODE.files(site, node), *_endpoint_files(site), script("haproxy", SCRIPT))


def _endpoint_files(site: Site) -> tuple[NodeFile, ...]:
    return tuple(NodeFile(tls.endpoint_path(name), tls.endpoint_pem(site, name), 0o600, secret=True)
                 for name in tls.endpoints(site.cluster))


def reloads(site: Site, after: str) -> tuple[tls.Reload, ...]:
    """Certificates go in through the runtime API. A reload would later cut every long-lived connection."""
    if not site.cluster.tls.apis:
        return ()
    request = Run((*NODE_PYTHON, SCRIPT, SOCKET))
    return (tls.Reload("loadbalancer", "haproxy", NODE, site.controllers,
                       dict.fromkeys(site.controllers, (request,)), needs=(after,),
                       others=_endpoint_files(site)),)


def global_lines(site: Site) -> Iterator[Line]:
    """Protocol versions and ciphers, and the root-only socket through which certificates are replaced."""
    if site.cluster.tls.apis:
        yield ("stats", "socket", SOCKET, "mode", "600", "level", "admin")
        for side in ("bind", "server"):
            yield (f"ssl-default-{side}-options", "ssl-min-ver", "TLSv1.2")
            yield (f"ssl-default-{side}-ciphers", _CIPHERS)


def _front_stage(site: Site, listener: Listener) -> Stage:
    return site.cluster.tls.apis if listener.mode == "http" and listener.kind == "api" else Stage.OFF


def _back_stage(site: Site, listener: Listener) -> Stage:
    return site.cluster.tls.backends if _front_stage(site, listener) else Stage.OFF


def _accepts_both(site: Site, listener: Listener) -> bool:
    """Whether one port takes TLS and plain HTTP. A website has a port for each."""
    return Stage.OFF < _front_stage(site, listener) < Stage.REQUIRE and not listener.website


def extra_frontends(site: Site) -> int:
    """The number of frontends that ``sections`` adds."""
    return sum(_accepts_both(site, each) + bool(_back_stage(site, each)) for each in site.exchange.listeners)


def _vips(site: Site, listener: Listener) -> dict[str, Vip]:
    """The listener's VIPs, by the name of their certificate."""
    public = site.cluster.public_vip if listener.public else None
    return {"internal": site.cluster.vips[listener.vip], **({"public": public} if public else {})}


def _terminate(name: str) -> Line:
    # HAProxy 2.8 and later would also offer HTTP/2, which no OpenStack client uses.
    return ("ssl", "crt", tls.endpoint_path(name), "alpn", "http/1.1")


def _inner(listener: Listener, route: str) -> str:
    return f"abns@fournines-{listener.name}-{route}"


def binds(site: Site, listener: Listener, options: Line) -> Iterator[Line]:
    """Where the listener accepts clients. ``options`` apply to the TCP sockets."""
    stage, vips = _front_stage(site, listener), _vips(site, listener)
    if _accepts_both(site, listener):
        yield ("bind", _inner(listener, "plain"), "accept-proxy")
        yield from (("bind", _inner(listener, name), "accept-proxy", *_terminate(name)) for name in vips)
    elif listener.website:
        for name, vip in vips.items():
            yield ("bind", f"{vip.address}:{backends.HTTP_PORT}", *options)
            if stage:
                yield ("bind", f"{vip.address}:{backends.HTTPS_PORT}", *options, *_terminate(name))
    else:
        yield from (("bind", f"{vip.address}:{listener.port}", *options, *(_terminate(name) if stage else ()))
                    for name, vip in vips.items())


def http_lines(site: Site, listener: Listener) -> Iterator[Line]:
    """Tell the API the client's scheme, which it uses for links, and send browsers to HTTPS."""
    if listener.website and site.cluster.tls.scheme == "https":
        yield ("http-request", "redirect", "scheme", "https", "unless", "{", "ssl_fc", "}")
    if _front_stage(site, listener):
        yield ("http-request", "set-header", "X-Forwarded-Proto", "%[ssl_fc,iif(https,http)]")
        # At a reload, a client might otherwise send its next request into a connection that is being closed.
        yield ("option", "idle-close-on-response")


def connect_timeout(site: Site, listener: Listener) -> Iterator[Line]:
    """``timeout connect`` includes the handshake with the other controller's HAProxy."""
    if _back_stage(site, listener) >= Stage.USE:
        timeout_ms = max(site.timers.ms("haproxy.connect"), site.timers.ms("haproxy.api.handshake"))
        yield ("timeout", "connect", f"{timeout_ms}ms")


def server(site: Site, listener: Listener, node: Node, member: Node) -> Line:
    """The address and TLS options with which the HAProxy on ``node`` reaches ``member``."""
    if _back_stage(site, listener) < Stage.USE or member.name == node.name:
        return (f"{member.management}:{listener.port}",)
    return (f"{member.management}:{tls.backend_port(listener.port)}", "ssl", "verify", "required",
            "ca-file", NODE.ca, "verifyhost", member.name)


def sections(site: Site, listener: Listener, node: Node, options: Line) -> Iterator[haproxy.Section]:
    """The sections that a listener needs besides its own. ``options`` apply to the TCP sockets."""
    if _accepts_both(site, listener):
        yield haproxy.section("frontend", f"{listener.name}_either", _either(site, listener, options))
        for route in ("plain", *_vips(site, listener)):
            yield haproxy.section("backend", f"{listener.name}_{route}", (
                ("mode", "tcp"), _tunnel_timeout(site, "server"),
                ("server", "inner", _inner(listener, route), "send-proxy-v2")))
    if _back_stage(site, listener) and node.name in listener.members:
        yield haproxy.section("listen", f"{listener.name}_local", _local(site, listener, node, options))


def _either(site: Site, listener: Listener, options: Line) -> Iterator[Line]:
    """One port for TLS and plain HTTP, told apart by the first packet."""
    vips = _vips(site, listener)
    yield from (("bind", f"{vip.address}:{listener.port}", *options) for vip in vips.values())
    yield ("mode", "tcp")
    yield ("no", "log")
    yield _tunnel_timeout(site, "client")
    yield ("tcp-request", "inspect-delay", _HELLO_WAIT)
    yield ("tcp-request", "content", "accept", "if", "{", "req.len", "gt", 0, "}")
    yield ("acl", "tls", "req.payload(0,1)", "-m", "bin", "16")   # a handshake record
    for name, vip in vips.items():
        yield ("use_backend", f"{listener.name}_{name}", "if", "tls", "{", "dst", str(vip.address), "}")
    yield ("default_backend", f"{listener.name}_plain")


def _local(site: Site, listener: Listener, node: Node, options: Line) -> Iterator[Line]:
    """TLS in front of this node's API. While the API is down the handshake is refused, which the other
    HAProxy retries elsewhere for any method, as it does a refused connection.

    It asks for no client certificate, because Glance has none when it forwards an import to another
    controller. The API authenticates each request."""
    name, kind = f"{listener.name}_local", f"haproxy.{listener.kind}"
    yield ("bind", f"{node.management}:{tls.backend_port(listener.port)}", *options, "ssl",
           "crt", NODE.certificate)
    yield from _local_mode(listener)
    yield ("no", "log")
    yield _tunnel_timeout(site, "client")
    yield _tunnel_timeout(site, "server")
    # A local connect is late only if the node is busy, which must not mark the API down.
    yield ("timeout", "connect", f"{site.timers.ms('haproxy.queue')}ms")
    yield ("tcp-request", "connection", "reject", "if", "{", f"nbsrv({name})", "eq", 0, "}")
    yield ("server", node.name, f"{node.management}:{listener.port}", "check",
           "inter", f"{site.timers.ms(f'{kind}.inter')}ms", "fall", 1, "rise", 1,
           "observe", "layer4", "error-limit", 1, "on-error", "mark-down")


def _local_mode(listener: Listener) -> Iterator[Line]:
    """In TCP mode, the reset that follows a refused upload can discard the response. HTTP mode keeps it."""
    if not listener.takes_uploads:
        yield ("mode", "tcp")
        return
    yield ("mode", "http")
    # The other HAProxy's retries rely on a handshake for each request, and on no response from a dead API.
    yield ("option", "httpclose")
    for status in (502, 503):
        yield ("errorfile", status, "/dev/null")


def _tunnel_timeout(site: Site, side: str) -> Line:
    """The listener enforces the real timeouts, so these only must not be shorter."""
    longest = max(site.timers.ms(f"haproxy.{kind}.{side}") for kind in ("tunnel", "api"))
    return ("timeout", side, f"{longest}ms")

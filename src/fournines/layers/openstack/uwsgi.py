"""Serve a WSGI application with uWSGI, as Debian does, but bound to one address.

Debian's start scripts bind all addresses, which would collide with HAProxy on the VIP.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from fournines.cluster import rotation, sizes
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Layout
from fournines.formats import ini
from fournines.layers.common import oslo, service_logs
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings

# In the environment, because the service's other processes share its configuration file.
_NO_HEARTBEATS = "OS_OSLO_MESSAGING_RABBIT__HEARTBEAT_TIMEOUT_THRESHOLD=0"


@dataclass(frozen=True, slots=True)
class Application:
    """A WSGI application."""

    user: str
    """Its system user, whose home directory is the working directory."""
    name: str
    """Also its key in ``Release.wsgi``."""
    script: str
    """A WSGI file to load instead of the release's. Usually empty."""
    port: int
    arguments: str = ""
    """Its command line, for applications that take their configuration files from there."""
    forks: bool = False
    """Whether the master loads it once and forks, which makes more workers affordable. Neutron and Cinder
    cannot: they open connections or start threads while loading, and workers would share those."""
    amqp_heartbeats: bool = True
    """False if it sends them from green threads, which do not run while a worker waits for a request. The
    broker would close its connections, and with TLS the next request could fail (CPython issue 148594)."""
    threads: int = 1
    """Per worker. More than one only without eventlet, which replaces Python's locks, including logging's.
    Two threads that contend for one can deadlock (eventlet issue 662)."""
    options: Mapping[str, ini.Value] = field(default_factory=dict, hash=False)
    """Further options of uWSGI."""

    def processes(self, cluster: Cluster) -> int:
        """The number of workers per controller. Each of their threads serves one request at a time."""
        return (4 if self.forks else 2) * sizes.WORKERS.of(cluster)

    def at_once(self, cluster: Cluster) -> int:
        """HAProxy's per-server ``maxconn``. A quarter of the threads is reserved for health checks, which
        would otherwise queue behind requests and mark a busy server down."""
        threads = self.processes(cluster) * self.threads
        return threads - max(1, threads // 4)


def command(path: str, layout: Layout | None = None) -> tuple[str, ...]:
    """The unit's command, with the settings file at ``path``."""
    return ((layout or Layout()).uwsgi, "--ini", path)


def _with_request_log(loading: Mapping[str, str]) -> dict[str, str]:
    """on_node/openstack/request_log.py loads the application, and describes its options."""
    options = {f"fournines-{name}" if name in ("module", "paste") else name: value
               for name, value in loading.items()}
    return {**options, "wsgi-file": service_logs.REQUEST_LOG,
            "fournines-check-users": f"{oslo.DRILL_USER},{oslo.OWN_USER},{oslo.OWN_USER}{rotation.SUFFIX}"}


def emit(site: Site, node: Node, application: Application) -> bytes:
    """uWSGI's settings file."""
    arguments = {"pyargv": application.arguments} if application.arguments else {}
    loading = {"wsgi-file": application.script} if application.script else site.release.wsgi[application.name]
    logs_requests = service_logs.logs_requests(site.cluster, application.user)
    variables = [loading["env"]] if "env" in loading else []
    if not application.amqp_heartbeats:
        variables.append(_NO_HEARTBEATS)
    return ini.emit(ini.uwsgi({"uwsgi": {
        "plugins": "python3",
        "http-socket": f"{settings.listening(site, node)}:{application.port}",
        # http-socket closes the connection after each response. Without the header, clients and HAProxy
        # would send their next request into the closed connection.
        "add-header": "Connection: close",
        # The default of 4 s would cut a client that pauses in a request or a response.
        "socket-timeout": round(site.timers.seconds("haproxy.api.client")),
        "so-keepalive": True,
        **(_with_request_log(loading) if logs_requests else loading),
        **arguments,
        **({"env": variables} if variables else {}),
        "name": application.name,
        "chdir": f"/var/lib/{application.user}",
        "master": True,
        "processes": application.processes(site.cluster),
        "threads": application.threads,
        "enable-threads": True,
        "thunder-lock": True,
        "lazy-apps": not application.forks,
        "no-orphans": True,
        "die-on-term": True,        # uWSGI would restart on SIGTERM otherwise
        "need-app": True,           # exit if loading fails, instead of answering 500
        "buffer-size": 65535,       # tokens and catalogs in headers exceed the default 4096
        "listen": 100,
        "disable-logging": True,    # every HAProxy sends a health check each second
        "log-5xx": not logs_requests,
        # Health checks that gave up while the application loaded would each log a traceback.
        "ignore-sigpipe": True,
        "ignore-write-errors": True,
        "disable-write-exception": True,
        **application.options,
    }})).encode()

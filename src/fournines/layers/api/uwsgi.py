"""How a service that is a WSGI application is served: uWSGI, as Debian does it, bound to one address.

Debian's own start scripts bind every address, and would collide with a load balancer on the VIP.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.artifacts import ini
from fournines.cluster.topology import Cluster, Node
from fournines.distros.distro import Layout
from fournines.layers.api import settings
from fournines.layers.layer import Site


@dataclass(frozen=True, slots=True)
class Application:
    """``user`` also names the home directory; ``arguments`` are the application's own, for those that take
    their configuration files from there. One that ``forks`` is loaded once, by the master, and not by each
    process anew, so it may have more of them. Neutron and Cinder may not: they connect or start threads as
    they load, and processes would share those."""

    user: str
    name: str
    script: str
    port: int
    arguments: str = ""
    forks: bool = False

    def processes(self, cluster: Cluster) -> int:
        """On each controller, each with one request at a time."""
        return (4 if self.forks else 2) * settings.spec_of(cluster).workers

    def at_once(self, cluster: Cluster) -> int:
        """How many requests clients may have under way at a member. A quarter of the processes is for those
        who ask how it is: behind clients' requests they would take one that has much to do for a dead one.
        """
        processes = self.processes(cluster)
        return processes - max(1, processes // 4)


def command(path: str, layout: Layout | None = None) -> tuple[str, ...]:
    """The unit's command, with the settings file at ``path``."""
    return ((layout or Layout()).uwsgi, "--ini", path)


def emit(site: Site, node: Node, application: Application) -> bytes:
    """uWSGI's settings file."""
    arguments = {"pyargv": application.arguments} if application.arguments else {}
    return ini.emit(ini.uwsgi({"uwsgi": {
        "plugins": "python3",
        "http-socket": f"{settings.listening(site, node)}:{application.port}",
        # http-socket closes the connection after each response. Without the header, clients and HAProxy
        # would send their next request into the closed connection.
        "add-header": "Connection: close",
        # The default of 4 s would cut a client that pauses in a request or a response.
        "socket-timeout": round(site.timers.seconds("haproxy.api.client")),
        "so-keepalive": True,
        "wsgi-file": application.script,
        **arguments,
        "name": application.name,
        "chdir": f"/var/lib/{application.user}",
        "master": True,
        # One thread in each: eventlet's locks take the place of Python's, that of logging too, and of two
        # threads that want one at the same time each may wait for ever (eventlet issue 662).
        "processes": application.processes(site.cluster),
        "threads": 1,
        "enable-threads": True,
        "thunder-lock": True,
        "lazy-apps": not application.forks,
        "no-orphans": True,
        "die-on-term": True,        # uWSGI would restart on SIGTERM otherwise
        "need-app": True,           # without the application it would stay and answer 500
        "buffer-size": 65535,       # tokens and catalogues in headers exceed the default 4096
        "listen": 100,
        "disable-logging": True,    # health checks of every balancer, every second
        "log-5xx": True,
    }})).encode()

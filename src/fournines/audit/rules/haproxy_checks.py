"""HAProxy: health checks that take healthy servers out."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.galera import Server, servers
from fournines.audit.systems.haproxy import balanced
from fournines.findings import Severity

MANUAL = "HAProxy configuration manual"
_HOST_HEADER = re.compile(r"hdr host |host:", re.IGNORECASE)   # the second is appended to the version


def _never_blocks(server: Server) -> bool:
    """Whether it has no host cache to count errors in, or tolerates a million of them."""
    unresolved, cache = server.option("skip_name_resolve"), server.option("host_cache_size")
    limit = server.option("max_connect_errors")
    return bool((unresolved and unresolved.is_on) or (cache and cache.value == "0")
                or (limit and len(limit.value) >= len("1000000")))


@rule("HAP111", Severity.WARNING, Effect.PERSON, "mysql-check without a user",
      consequence="Each check counts as an interrupted connection. On an idle server, such as a backup, "
                  "max_connect_errors is reached and HAProxy is blocked until FLUSH HOSTS.",
      fix="use option mysql-check user NAME, with an account that has no password and no privileges",
      source=f"{MANUAL}, option mysql-check")
def anonymous_mysql_check(cloud: Cloud) -> Hits:
    if servers(cloud) and all(_never_blocks(server) for server in servers(cloud)):
        return
    for _, proxy in balanced(cloud):
        check = proxy.health_check
        if (check is not None and check.words[1] == "mysql-check" and "user" not in check.words
                and any(server.checked for server in proxy.servers)):
            yield Hit(check.at, "mysql-check disconnects without logging in")


@rule("HAP112", Severity.ERROR, Effect.OUTAGE, "A health check without the PROXY header",
      consequence="With port set, checks do not send the PROXY header that the server expects on that port: "
                  "every server is marked down.",
      fix="add check-send-proxy, or remove port", source=f"{MANUAL}, check-send-proxy")
def no_proxy_header(cloud: Cloud) -> Hits:
    for _, proxy in balanced(cloud):
        if proxy.health_check is None or proxy.setting("http-check", "connect") or proxy.setting(
                "tcp-check", "connect"):
            continue   # a bare connection succeeds, and connect rules have options of their own
        for server in proxy.servers:
            sends = any(name.startswith("send-proxy") for name in server.options)
            if (server.checked and sends and server.options.get("port") == str(server.port)
                    and not {"check-send-proxy", "addr"} & server.options.keys()):
                yield Hit(server.at, f"server {server.name} of {proxy.name} is checked on its traffic port "
                                     "without the header")


@rule("HAP114", Severity.WARNING, Effect.OUTAGE, "An HTTP/1.1 health check without a Host header",
      consequence="HTTP/1.1 requires the header. Apache, nginx and other conforming servers answer 400, so "
                  "every server is marked down.",
      fix="add http-check send hdr Host NAME, or check with HTTP/1.0",
      source=f"{MANUAL}, option httpchk; RFC 9112, section 3.2")
def no_host_header(cloud: Cloud) -> Hits:
    for balancer, proxy in balanced(cloud):
        check, is_checked = proxy.health_check, any(server.checked for server in proxy.servers)
        if check is None or check.words[1] != "httpchk" or not is_checked:
            continue
        if balancer.service(proxy) == "mysql":   # agents such as clustercheck do not read the request
            continue
        lines = [line for line in (check, proxy.setting("http-check", "send")) if line is not None]
        version = next((line for line in lines if " HTTP/1.1" in " ".join(line.words)), None)
        request = " ".join(word for line in lines for word in line.words)
        if version is not None and not _HOST_HEADER.search(request):
            yield Hit(version.at, f"the check of {proxy.name} uses HTTP/1.1 and sends no Host header")

"""Runs on a compute node during a drill: an oslo.messaging RPC server, and a client that calls it.

It uses the node's own library and nova-compute's settings, with the drills' account and virtual host. It is
sent like the agent and never installed. The first input line is JSON: {"config", "user", "password",
"vhost", "timeout_s", "site"}. Each further line is a value to send in one call. The output for it is
"VALUE ok" or "VALUE ERROR". The program ends with its input.
"""

from __future__ import annotations

import contextlib
import json
import os
import site
import ssl
import sys
import threading
from importlib import import_module
from typing import Any

READY = b"\n\x00fournines-rpc-ready\x00\n"
TOPIC, SERVER = "fournines-drill", "probe"
MOST_CALLS = 20      # oslo.messaging blocks a call until it has reconnected, whatever its timeout
QUEUE_TTL_S = 120    # reply and fanout queues expire this long after their last consumer


class Echo:
    """The RPC endpoint."""

    def echo(self, context: object, value: str) -> str:
        return value


def say(line: str) -> None:
    os.write(1, line.encode() + b"\n")


def connect(messaging: Any, desired: dict[str, Any]) -> tuple[Any, Any]:
    """The transport, and its URL."""
    conf = import_module("oslo_config.cfg").CONF   # the library registers some options only on this one
    conf(["--config-file", desired["config"]])
    url = messaging.TransportURL.parse(conf)
    url.virtual_host = desired["vhost"]
    for host in url.hosts:
        host.username, host.password = desired["user"], desired["password"]
    transport = messaging.get_rpc_transport(conf, url=url)
    conf.set_override("rabbit_transient_queues_ttl", QUEUE_TTL_S, group="oslo_messaging_rabbit")
    return transport, url


def delete_queues(url: Any) -> None:
    """The server's queues are durable. If they stay, the next drill uses them again."""
    host, options = url.hosts[0], url.conf.oslo_messaging_rabbit
    tls = {"ca_certs": options.ssl_ca_file, "cert_reqs": ssl.CERT_REQUIRED} if options.ssl else False
    with import_module("kombu").Connection(hostname=host.hostname, port=host.port, userid=host.username,
                                           password=host.password, virtual_host=url.virtual_host,
                                           ssl=tls) as broker:
        for queue in (TOPIC, f"{TOPIC}.{SERVER}"):
            broker.channel().queue_delete(queue)


def main() -> None:
    os.write(1, READY)
    desired = json.loads(sys.stdin.buffer.readline())
    if desired["site"]:
        site.addsitedir(desired["site"])
    site.main()   # programs are started without the site packages
    messaging = import_module("oslo_messaging")
    transport, url = connect(messaging, desired)
    target = messaging.Target(topic=TOPIC, server=SERVER)
    server = messaging.get_rpc_server(transport, target, [Echo()], executor="threading")
    server.start()
    new_client = getattr(messaging, "get_rpc_client", None) or messaging.RPCClient   # before version 14.1
    client = new_client(transport, messaging.Target(topic=TOPIC), timeout=desired["timeout_s"])
    room = threading.BoundedSemaphore(MOST_CALLS)

    def call(value: str) -> None:
        try:
            say(f"{value} {'ok' if client.call({}, 'echo', value=value) == value else 'wrong reply'}")
        except Exception as problem:   # the library raises its own errors, kombu's and the socket's
            say(f"{value} {type(problem).__name__}")
        finally:
            room.release()

    client.call({}, "echo", value="")   # creates the reply queue
    say("ready")
    for line in sys.stdin.buffer:
        value = line.decode().strip()
        if value == "quit":
            break
        if room.acquire(blocking=False):
            threading.Thread(target=call, args=(value,), daemon=True).start()
        else:
            say(f"{value} too many calls are blocked")
    with contextlib.suppress(Exception):
        server.stop()
        delete_queues(url)
        say("quit ok")
    os._exit(0)   # the library's threads would keep the process alive


if __name__ == "__main__":
    main()

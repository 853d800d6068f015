#!/usr/bin/python3
"""Let erl_call(1), which has no TLS, reach a broker whose distribution requires it.

    erl_call_relay.py LOOPBACK_PORT BROKER_ADDRESS:PORT CERTIFICATE_AND_KEY CA

It listens on loopback only, and the broker still demands the Erlang cookie. A plain TLS proxy would not do:
handshake messages have a length of two bytes over TCP, and of four over TLS. Later ones have four on both.

Sources: Distribution Protocol in the ERTS User's Guide; inet_tls_dist.erl. Installed as
/usr/lib/fournines/erl_call_relay.py. Standard library only.
"""

from __future__ import annotations

import asyncio
import ssl
import sys
from contextlib import closing, suppress
from functools import partial

from fournines.on_node.lib import daemon
from fournines.on_node.lib.daemon import log

CONNECT_TIMEOUT_S = 10
TCP_LENGTH, TLS_LENGTH = 2, 4
CHALLENGE_REPLY, CHALLENGE_ACK = b"r", b"a"   # the last handshake message of the client and of the broker


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, lengths: tuple[int, int],
                  last: bytes) -> None:
    """Copy one direction until it ends. ``lengths`` are the sizes of a handshake message's length field when
    read and when written, and ``last`` is the tag that ends the handshake."""
    with suppress(OSError, EOFError, OverflowError):
        message = b""
        while not message.startswith(last):
            message = await reader.readexactly(int.from_bytes(await reader.readexactly(lengths[0]), "big"))
            writer.write(len(message).to_bytes(lengths[1], "big") + message)
            await writer.drain()
        while piece := await reader.read(65536):
            writer.write(piece)
            await writer.drain()


async def relay(broker: str, identity: str, authority: str, from_client: asyncio.StreamReader,
                to_client: asyncio.StreamWriter) -> None:
    """Serve one client. The certificate is read each time, so a renewal needs no restart."""
    host, _, port = broker.rpartition(":")
    with closing(to_client):
        try:
            context = ssl.create_default_context(cafile=authority)
            context.load_cert_chain(identity)
            from_broker, to_broker = await asyncio.wait_for(
                asyncio.open_connection(host, int(port), ssl=context), CONNECT_TIMEOUT_S)
        except ssl.SSLError as problem:
            log.error(f"no TLS connection to {broker}: {problem}")
            return
        except OSError:   # the broker is stopped or hung, which the client reports
            return
        with closing(to_broker):
            directions = [asyncio.create_task(each) for each in (
                forward(from_client, to_broker, (TCP_LENGTH, TLS_LENGTH), CHALLENGE_REPLY),
                forward(from_broker, to_client, (TLS_LENGTH, TCP_LENGTH), CHALLENGE_ACK))]
            await asyncio.wait(directions, return_when=asyncio.FIRST_COMPLETED)
            for direction in directions:
                direction.cancel()


def main(port: str, broker: str, identity: str, authority: str) -> None:
    """Serve until terminated. Each poll runs the event loop for a second."""
    with asyncio.Runner() as runner:
        runner.run(asyncio.start_server(partial(relay, broker, identity, authority), "127.0.0.1", int(port)))
        daemon.run(lambda: runner.run(asyncio.sleep(1)), 0)


if __name__ == "__main__":
    main(*sys.argv[1:])

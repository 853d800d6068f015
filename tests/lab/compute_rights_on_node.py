"""Clients for test_compute_rights.py, which run on a node: python3 -c SOURCE FUNCTION, with JSON as input."""

import json
import socket
import ssl
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

PATIENCE_S = 15


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def admitting(identity, host, ports):
    """The ports that accept the certificate. With TLS 1.3, a refusal arrives only after the handshake."""
    context = unverified()
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(identity)
        file.flush()
        context.load_cert_chain(file.name)

    def admits(port):
        with socket.create_connection((host, port), PATIENCE_S) as plain:
            try:
                with context.wrap_socket(plain) as connection, suppress(TimeoutError):
                    connection.recv(1)
            except (ssl.SSLError, ConnectionError):
                return False
        return True

    with ThreadPoolExecutor(len(ports)) as pool:
        return [port for port, is_admitted in zip(ports, pool.map(admits, ports), strict=True) if is_admitted]


def broker_answers(queues):
    """The AMQP code with which the broker answers nova-compute's account when it asks for a message."""
    import configparser

    import amqp
    import kombu

    settings = configparser.ConfigParser(interpolation=None, strict=False)
    settings.read("/etc/nova/nova-compute.conf")
    url = settings["DEFAULT"]["transport_url"].replace("rabbit://", "amqp://")

    def answer(queue):
        with kombu.Connection(url, ssl={"cert_reqs": ssl.CERT_NONE}) as connection:
            try:
                connection.channel().basic_get(queue)
            except amqp.AMQPError as error:
                return error.reply_code
        return 200

    return [answer(queue) for queue in queues]


def console_greeting(host, port, token):
    """Open a console as noVNC does, and return what QEMU sends first."""
    with unverified().wrap_socket(socket.create_connection((host, port), 120)) as connection:
        connection.sendall((f"GET /?token={token} HTTP/1.1\r\nHost: {host}:{port}\r\nUpgrade: websocket\r\n"
                            "Connection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
                            "Sec-WebSocket-Version: 13\r\n\r\n").encode())
        stream, received = connection.makefile("rb"), b""
        assert b" 101 " in stream.readline()
        while stream.readline().strip():
            pass
        # How much has arrived before each reply: the version, the ways to log in, the result, the screen.
        for size, reply in ((12, b"RFB 003.008\n"), (14, b"\1"), (18, b"\1"), (46, b"")):
            while len(received) < size:
                kind, length = stream.read(2)
                assert kind == 0x82, received + stream.read(length)
                received += stream.read(length)
            connection.sendall(bytes((0x82, 0x80 | len(reply), 0, 0, 0, 0)) + reply)
        return received[42:].decode()


if __name__ == "__main__":
    print(json.dumps(globals()[sys.argv[1]](*json.load(sys.stdin))))

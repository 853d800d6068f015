"""Clients for compute_rights.py, which run on a node: python3 -c SOURCE FUNCTION, with JSON as input."""

import configparser
import hmac
import json
import socket
import ssl
import sys
import tempfile
import urllib.request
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


def read_settings(text):
    settings = configparser.ConfigParser(interpolation=None, strict=False)
    settings.read_string(text)
    return settings


def broker_answers(nova_conf, queues):
    """The AMQP code with which the broker answers that file's account when it asks for a message."""
    import amqp
    import kombu

    url = read_settings(nova_conf)["DEFAULT"]["transport_url"].replace("rabbit://", "amqp://")

    def answer(queue):
        with kombu.Connection(url, ssl={"cert_reqs": ssl.CERT_NONE}) as connection:
            try:
                connection.ensure_connection(max_retries=0, reraise_as_library_errors=False)
                connection.channel().basic_get(queue)
            except amqp.AMQPError as error:
                return error.reply_code
        return 200

    return [answer(queue) for queue in queues]


def http_status(url, headers, body=None):
    request = urllib.request.Request(url, body and json.dumps(body).encode(), headers)  # noqa: S310
    try:
        with urllib.request.urlopen(request, timeout=60, context=unverified()) as reply:  # noqa: S310
            return reply.status
    except urllib.error.HTTPError as refusal:
        return refusal.code


def keystone_answers(nova_conf):
    """The status of a login with that file's account."""
    login = read_settings(nova_conf)["placement"]
    user = {"name": login["username"], "domain": {"id": "default"}, "password": login["password"]}
    return http_status(f"{login['auth_url'].removesuffix('/v3')}/v3/auth/tokens",
                       {"Content-Type": "application/json"},
                       {"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}})


def metadata_answers(agent_ini, instance, project):
    """The status of a request for an instance's metadata, signed with that file's secret."""
    agent = read_settings(agent_ini)["DEFAULT"]
    signature = hmac.new(agent["metadata_proxy_shared_secret"].encode(), instance.encode(), "sha256")
    return http_status(f"https://{agent['nova_metadata_host']}:{agent['nova_metadata_port']}/latest/meta-data/",
                       {"X-Instance-ID": instance, "X-Tenant-ID": project, "X-Forwarded-For": "10.20.0.5",
                        "X-Instance-ID-Signature": signature.hexdigest()})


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

"""``lab forward`` makes a port of a lab reachable on the host's loopback."""

from __future__ import annotations

import asyncio
import socket
import struct
from ipaddress import IPv4Address

import pytest

from fournines.errors import LabError
from fournines.lab.lab import Lab
from fournines.lab.network.bridges import fabric_socket
from fournines.lab.network.forward import Target, forwarded
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.quick, pytest.mark.only_on(*ONE_PER_DEBIAN)]

SSH = Target(IPv4Address("192.168.42.11"), 22)


async def banner(port: int) -> bytes:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        async with asyncio.timeout(60.0):
            return await reader.readline()
    finally:
        writer.close()
        await writer.wait_closed()


async def test_a_port_of_the_lab_is_reached_from_the_loopback(lab: Lab) -> None:
    async with forwarded(lab.fabric.path, SSH) as port:
        banners = await asyncio.gather(*(banner(port) for _ in range(5)))

    assert all(line.startswith(b"SSH-2.0") for line in banners)
    with pytest.raises(ConnectionRefusedError):
        await banner(port)


async def test_a_connection_to_a_closed_port_ends_without_data(lab: Lab) -> None:
    async with forwarded(lab.fabric.path, Target(SSH.address, 9)) as port:
        assert await banner(port) == b""


async def test_a_reset_in_the_lab_ends_the_client_s_connection(lab: Lab) -> None:
    with fabric_socket(lab.fabric.path) as server:
        server.bind(("192.168.42.254", 0))
        server.listen()
        server.settimeout(60.0)
        address, server_port = server.getsockname()
        async with forwarded(lab.fabric.path, Target(IPv4Address(address), server_port)) as port:
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(b"?")
            with (await asyncio.to_thread(server.accept))[0] as accepted:
                await asyncio.to_thread(accepted.recv, 1)
                accepted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            async with asyncio.timeout(60.0):
                assert await reader.read() == b""
            writer.close()
            await writer.wait_closed()


async def test_a_taken_local_port_is_refused(lab: Lab) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(LabError, match=f"port {port} .* cannot be used"):
            async with forwarded(lab.fabric.path, SSH, local_port=port):
                pass

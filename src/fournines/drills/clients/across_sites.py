"""The tenant of ``site drill``, as a process that can enter a site's network.

Its first argument is the command. Standard input has its settings as one line of JSON, and its end ends the
process, so that a killed drill leaves no writer. It prints one JSON object on each line, with the time in
``at_s``.

    credential   create an application credential
    write        write rising numbers to the instance's root disk and its volume, and print each that is safe
    return       print when the API knows the instance, and then what its disks have
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
import os
import sys
import threading
import time
from dataclasses import replace
from typing import Any

import httpx

from fournines.drills.clients.openstack import ApiError, Session
from fournines.drills.clients.workloads.http import Token
from fournines.drills.clients.workloads.instance import LOGIN_S, MARKER, as_root, serving, ssh
from fournines.drills.model.settings import KeystoneSettings
from fournines.drills.model.tenant import SECTORS, TenantSettings

PERIOD_S, RETRY_S, CREDENTIAL = 0.5, 2.0, "fournines-site-drill"
_PLACES = f'"of=/{MARKER}" "of=$1 seek={SECTORS - 1}"'
_WRITE = f"""echo ready
while read -r value; do
    for place in {_PLACES}; do
        echo "{MARKER} site $value" | dd $place bs=512 conv=sync,notrunc,fsync 2>/dev/null || exit
    done
    echo "$value"
done"""
_READ = f"{{ cat /{MARKER} && dd if=\"$1\" bs=512 skip={SECTORS - 1} count=1 iflag=direct; }} | tr -d '\\000'"


def tell(**facts: object) -> None:
    """CLOCK_MONOTONIC is the same for all processes of a host."""
    print(json.dumps({"at_s": time.monotonic(), **facts}), flush=True)


async def create_credential(account: KeystoneSettings) -> None:
    """It replaces that of an earlier drill."""
    session = Session(account)
    async with session.web:
        login = await Token().log_in(session.web, account, session.patience)
        url = f"{account.url}/v3/users/{login.json()['token']['user']['id']}/application_credentials"
        headers = {"X-Auth-Token": login.headers["X-Subject-Token"]}
        listed = (await session.web.get(url, params={"name": CREDENTIAL}, headers=headers)).raise_for_status()
        for each in listed.json()["application_credentials"]:
            (await session.web.delete(f"{url}/{each['id']}", headers=headers)).raise_for_status()
        created = await session.web.post(url, json={"application_credential": {"name": CREDENTIAL}},
                                         headers=headers)
        credential = created.raise_for_status().json()["application_credential"]
        tell(id=credential["id"], secret=credential["secret"])


async def write(tenant: TenantSettings) -> None:
    """Until the connection ends. The numbers are times, so that they exceed those of an earlier drill."""
    with contextlib.suppress(OSError, StopAsyncIteration):
        async with serving(tenant, as_root(_WRITE, tenant.device)) as (send, lines):
            for value in itertools.count(time.time_ns() // 1_000_000):
                send(f"{value}\n".encode())
                tell(written=int(await anext(lines)))
                await asyncio.sleep(PERIOD_S)


async def await_api(account: KeystoneSettings, tenant: TenantSettings, credential: dict[str, str]) -> None:
    """With the application credential, through the catalog."""
    identity = {"methods": ["application_credential"], "application_credential": credential}
    session = Session(replace(account, auth={"identity": identity}))
    paths = {"compute": f"/servers/{tenant.server_id}", "network": "/networks", "volume": "/volumes"}
    async with session.web:
        for service, path in paths.items():
            await _await_answer(session, service, path)
    tell(api=True)


async def _await_answer(session: Session, service: str, path: str) -> None:
    """A login for each attempt would take CPU from the services that start. It is repeated only if nothing
    answers, because Keystone starts with the other site's endpoints in its catalog."""
    needs_login = False
    while True:
        try:
            async with asyncio.timeout(LOGIN_S):
                if needs_login:
                    await session.log_in()
                await session.request("GET", service, path)
                return
        except (ApiError, httpx.HTTPError, TimeoutError) as problem:
            needs_login = not isinstance(problem, ApiError)
        await asyncio.sleep(RETRY_S)


async def await_instance(tenant: TenantSettings) -> None:
    """At its former floating IP."""
    while True:
        with contextlib.suppress(OSError, TimeoutError, ValueError):
            async with asyncio.timeout(LOGIN_S), ssh(tenant, as_root(_READ, tenant.device)) as process:
                root, volume = (int(line.split()[-1]) for line in (await process.stdout.read()).splitlines())
                return tell(root_disk=root, volume=volume)
        await asyncio.sleep(RETRY_S)


async def main(command: str, given: dict[str, Any]) -> None:
    """Run one command."""
    account, tenant = KeystoneSettings(**given["account"]), TenantSettings(**given["tenant"])
    if command == "credential":
        await create_credential(account)
    elif command == "write":
        await write(tenant)
    else:
        await asyncio.gather(await_api(account, tenant, given["credential"]), await_instance(tenant))


def _exit_with_drill() -> None:
    os.read(sys.stdin.fileno(), 1)
    os._exit(1)


if __name__ == "__main__":
    settings = json.loads(sys.stdin.readline())
    threading.Thread(target=_exit_with_drill, daemon=True).start()
    asyncio.run(main(sys.argv[1], settings))

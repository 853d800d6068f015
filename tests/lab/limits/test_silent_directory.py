"""An LDAP domain whose first server is off, and whose second then hangs."""

from __future__ import annotations

import signal
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from fournines.lab.client import client_argv
from fournines.operations.context import open_cluster
from lab.controlplane import ControlPlane
from lab.rest import GLANCE, KEYSTONE, Cloud, Response
from lab.site_features import company

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on("2026.2")]
UNUSED, ADDRESS = "192.168.42.250", "192.168.42.254"
DOMAIN = (f"ldap_domains: {{corp: {{urls: ['ldaps://{UNUSED}', 'ldaps://{ADDRESS}'], ca: company-ca.pem, "
          f"users: 'ou=people,{company.SUFFIX}', bind_dn: 'cn=awkward,{company.SUFFIX}', "
          "options: {connection_timeout: 5}}}")   # Keystone's own list of options lacks this one
ATTEMPTS = 40


@pytest.fixture
def slapd(plane: ControlPlane, tmp_path: Path, monkeypatch) -> Iterator[subprocess.Popen[bytes]]:
    monkeypatch.setenv("FOURNINES_SECRET_LDAP_CORP", company.AWKWARD_PASSWORD)
    company.write_certificates(plane.file.parent, ADDRESS)
    command = company.directory(plane.file.parent, tmp_path, ADDRESS)
    with subprocess.Popen(client_argv(open_cluster(plane.file).cluster, command)) as server:
        try:
            plane.change("workers: 1", f"workers: 1, {DOMAIN}")
            applied = plane.run("apply", plane.file, "--yes")
            assert applied.code == 0, applied.out + applied.err
            yield server
            server.send_signal(signal.SIGCONT)
            admin = Cloud(plane).administrator()
            domain = f"/v3/domains/{admin.find('domain', 'name=corp')['id']}"
            admin.send("PATCH", KEYSTONE, domain, {"domain": {"enabled": False}}).ok()
            admin.send("DELETE", KEYSTONE, domain).ok()
        finally:
            server.kill()


def silent_servers(plane: ControlPlane) -> list[str]:
    status = plane.run("status")
    assert status.code == 0, status.out
    return [address for address in (UNUSED, ADDRESS) if f"ldaps://{address}" in status.out]


def test_silent_servers_delay_only_their_own_users(plane: ControlPlane, slapd) -> None:
    """One test, because the domain takes two applies."""
    cloud = Cloud(plane)

    def log_in() -> Response:
        return cloud.log_in("tester", company.PASSWORD, domain="corp")

    def log_in_after(delay_s: int) -> Response:
        time.sleep(delay_s)
        return log_in()

    log_in().ok()
    assert silent_servers(plane) == [UNUSED]

    slapd.send_signal(signal.SIGSTOP)
    with ThreadPoolExecutor(ATTEMPTS) as pool:
        attempts = [pool.submit(log_in_after, second) for second in range(ATTEMPTS)]
        end = time.monotonic() + ATTEMPTS
        while time.monotonic() < end:   # Glance has to validate each new token
            cloud.administrator().send("GET", GLANCE, "/v2/images").ok()
        assert silent_servers(plane) == [UNUSED, ADDRESS]
        assert attempts[0].result().status >= 400
        slapd.send_signal(signal.SIGCONT)
    log_in().ok()

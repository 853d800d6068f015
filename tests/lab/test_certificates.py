"""examples/three-controllers.yaml with TLS: certificates that have expired, and a new CA."""

from __future__ import annotations

import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from functools import partial

import pytest

from fournines import api
from fournines.cluster.needs import TLS_AUTHORITY
from fournines.cluster.tls import authority, pem
from fournines.layers.common import tls
from fournines.layers.openstack.services.keystone.records import DRILL_SECRET
from fournines.operations.operation import Operation, Steps
from fournines.operations.rotate import certificates
from lab.background import repeating
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.stalls import VIP
from lab.test_tls import link, log_in, no_failed_login, try_login
from selection import RELEASES

pytestmark = [pytest.mark.on_lab("controllers", area="certificates"), pytest.mark.only_on(RELEASES[0])]

RENEW, REPLACE = ("rotate", "certificates", "--apply"), ("rotate", "ca")


def succeed(plane: ControlPlane, *argv: str) -> None:
    said = plane.run(*argv, plane.file, "--yes", timeout_s=2400)
    assert said.code == 0, said.out + said.err


def trusting(roots: str) -> ssl.SSLContext:
    return ssl.create_default_context(cadata=roots)


def expire(plane: ControlPlane, *, ca: bool) -> None:
    """Nodes share the host's clock, so they get certificates that ended an hour ago, and load them."""
    async def stages(context):
        return [Steps("install", partial(certificates._install, False))]

    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOME", str(plane.file.parent))
        patch.setattr(authority, "CA_LIFETIME" if ca else "LIFETIME", timedelta(hours=-1))
        opened = api.load(plane.file)
        cas = {TLS_AUTHORITY: authority.create(opened.cluster.name)} if ca else {}
        opened.store().renew_certificates(tls.needs(opened.cluster), cas)
        assert api.operate(opened, Operation("expire", stages)).outcome == "done"


@pytest.mark.parametrize(("command", "reboot"), [(RENEW, True), (RENEW, False), (REPLACE, True)],
                         ids=["rebooted", "running", "ca"])
def test_one_command_repairs_what_has_expired(plane: ControlPlane, command, reboot) -> None:
    lab = plane.lab
    on(lab, "ctl1", "mariadb", "-e", "CREATE OR REPLACE TABLE fournines_drill.expiry (id INT PRIMARY KEY); "
                                     "INSERT INTO fournines_drill.expiry VALUES (7)")
    expire(plane, ca=command == REPLACE)
    for act in ("power_off", "power_on", "wait_up") if reboot else ():
        for machine in lab.machines:
            getattr(machine, act)()
    with pytest.raises(OSError):  # noqa: PT011 - refused, or the certificate is
        log_in(plane, "", trusting(tls.authority(plane.secrets())))
    said = plane.run("verify", plane.file)
    assert (said.code, f"fournines {' '.join(command)}" in " ".join(said.out.split())) == (1, True), said.out

    succeed(plane, *command)

    secrets = plane.secrets()
    assert log_in(plane, secrets[DRILL_SECRET], trusting(tls.authority(secrets))) == 201
    assert on(lab, "ctl3", "mariadb", "-Ne",
              "SELECT id FROM fournines_drill.expiry; DROP TABLE fournines_drill.expiry") == "7"
    plane.assert_no_plan()


@contextmanager
def logging_in(plane: ControlPlane, roots: str) -> Iterator[None]:
    """No handshake may fail. A restart may fail a request, as in any other apply."""
    password, context = plane.secrets()[DRILL_SECRET], trusting(roots)
    with repeating(lambda: try_login(plane, password, context), 1.0) as results:
        yield
    failed = [each for each in results if each != 201]
    print(f"{len(failed)} of {len(results)} logins failed: {failed}")
    assert not any(isinstance(each, ssl.SSLCertVerificationError) for each in failed)
    assert len(failed) < len(results) / 10


def test_the_ca_is_replaced_while_a_client_logs_in(plane: ControlPlane) -> None:
    old = tls.authority(plane.secrets())
    with logging_in(plane, old):
        succeed(plane, *REPLACE, "--prepare")
    both = plane.run("credentials", plane.file, "--format=ca").out
    with logging_in(plane, both):
        succeed(plane, *REPLACE)

    (new,) = set(pem.each_certificate(both)) - {old}
    assert on(plane.lab, "ctl2", "cat", tls.CA) == new.strip()
    assert log_in(plane, plane.secrets()[DRILL_SECRET], trusting(new)) == 201
    with pytest.raises(ssl.SSLCertVerificationError):
        log_in(plane, "", trusting(old))
    plane.assert_no_plan()


def test_a_renewed_public_certificate_fails_no_request(plane: ControlPlane) -> None:
    folder, ca, context = plane.file.parent, plane.secrets()[TLS_AUTHORITY], plane.tls_context()

    def renew() -> bytes:
        issued = authority.issue(ca, VIP, [VIP])
        (folder / "own.pem").write_text(pem.certificates(issued))
        (folder / "own.key").write_text(pem.key(issued))
        return ssl.PEM_cert_to_DER_cert(pem.certificates(issued))

    renew()
    plane.change("tls: {}", "tls: {internal: {certificate: own.pem, key: own.key}}")
    succeed(plane, "apply", "--yes")
    certificate = renew()
    with no_failed_login(plane, context):
        succeed(plane, "rotate", "public-certificate")
    with link(plane, context) as connection:
        assert connection.getpeercert(binary_form=True) == certificate
    plane.assert_no_plan()

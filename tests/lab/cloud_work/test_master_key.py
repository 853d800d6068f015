"""Barbican's master key is rotated under a tenant's secret."""

from __future__ import annotations

from urllib.parse import urlsplit

import pytest
from cryptography.fernet import Fernet, InvalidToken, MultiFernet

from fournines.cluster.fernet import FernetKeys
from fournines.layers.openstack.services import barbican
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.rest import BARBICAN, new_member

pytestmark = pytest.mark.on_lab("quotas")
NODES = ("ctl1", "ctl2", "ctl3")
PAYLOAD = "made-up-payload"


def test_a_secret_stays_readable_and_the_former_keys_are_gone(plane: ControlPlane) -> None:
    former = FernetKeys.from_json(plane.secrets()[barbican.MASTER_KEY]).keys
    with new_member(plane) as member:
        secret = {"payload": PAYLOAD, "payload_content_type": "text/plain"}
        path = urlsplit(member.send("POST", BARBICAN, "/v1/secrets", secret).ok()["secret_ref"]).path

        done = plane.run("rotate", "data-keys", "--only", "barbican", "--yes", timeout_s=2400.0)

        assert done.code == 0, done.out + done.err
        for _ in range(3 * len(NODES)):   # the load balancer spreads them
            read = member.send("GET", BARBICAN, f"{path}/payload", headers={"Accept": "text/plain"})
            assert (read.status, read.body.decode()) == (200, PAYLOAD)
        member.send("DELETE", BARBICAN, path).ok()
    for node in NODES:
        config = on(plane.lab, node, "cat", barbican.CONFIG)
        assert not [key for key in former if key in config]
    wrapped = on(plane.lab, "ctl1", "mariadb", "-Ne", "SELECT plugin_meta FROM barbican.kek_data").split()
    assert wrapped
    for project_kek in wrapped:
        with pytest.raises(InvalidToken):
            MultiFernet(map(Fernet, former)).decrypt(project_kek)
    plane.assert_no_plan()

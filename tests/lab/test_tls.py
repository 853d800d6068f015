"""A running cluster gets TLS and new certificates by ``apply``, while a client keeps logging in."""

from __future__ import annotations

import json
import ssl
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException

import pytest

from fournines.layers.common import tls
from fournines.layers.openstack.services.keystone.records import DRILL_SECRET, DRILL_USER
from lab.background import repeating
from lab.conftest import connect
from lab.controlplane import EXAMPLE, up_and_applied
from lab.stalls import VIP
from tls_cluster import cluster_file

APPLY_S = 3600.0


def link(plane, context):
    plain = connect(plane.lab, VIP, 5000, 60.0)
    return context.wrap_socket(plain, server_hostname=VIP) if context else plain


def log_in(plane, password, context):
    """The status of a token request."""
    user = {"name": DRILL_USER, "domain": {"id": "default"}, "password": password}
    body = json.dumps({"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}})
    with closing(HTTPConnection(VIP, 5000)) as client:
        client.sock = link(plane, context)
        client.request("POST", "/v3/auth/tokens", body, {"Content-Type": "application/json"})
        return client.getresponse().status


def try_login(plane, password, context):
    """The status, or the error of the connection."""
    try:
        return log_in(plane, password, context)
    except (OSError, HTTPException) as problem:
        return problem


@contextmanager
def no_failed_login(plane, context):
    password = plane.secrets()[DRILL_SECRET]
    with repeating(lambda: try_login(plane, password, context), 0.5) as results:
        yield
    assert set(results) == {201}


def apply(plane):
    done = plane.run("apply", plane.file, "--yes", timeout_s=APPLY_S)
    assert done.code == 0, done.out + done.err
    plane.assert_no_plan()


def test_tls_is_turned_on_and_renewed_in_a_running_cluster(can_host, tmp_path, tmp_path_factory) -> None:
    plain = cluster_file(tmp_path_factory.mktemp("example"), None, EXAMPLE.stem)
    with up_and_applied(tmp_path, plain, {"cluster: demo": "cluster: secure"}) as plane:
        plane.change("tls: false", "tls: {plain_text: accept}")
        apply(plane)
        secrets = plane.secrets()
        context = ssl.create_default_context(cadata=tls.authority(secrets))
        assert log_in(plane, secrets[DRILL_SECRET], None) == 201

        plane.change("{plain_text: accept}", "{}")
        apply(plane)
        with pytest.raises((OSError, HTTPException)):
            log_in(plane, secrets[DRILL_SECRET], None)

        with link(plane, context) as before, no_failed_login(plane, context):
            assert plane.run("rotate", "certificates").code == 0
            apply(plane)
            with link(plane, context) as after:
                assert before.getpeercert()["serialNumber"] != after.getpeercert()["serialNumber"]

        plane.change("tls: {}", "tls: false")
        refused = plane.run("apply", plane.file)
        assert refused.code == 1
        assert "the nodes use TLS" in refused.err

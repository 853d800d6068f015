"""The line that each request of an API leaves."""

from __future__ import annotations

import logging

import pytest

from fournines.on_node.openstack import request_log
from fournines.on_node.openstack.request_log import RequestLog

REQUEST = "req-0d1f6a9e-6c0b-4c55-9a57-0123456789ab"
CLIENT = {"HTTP_USER_AGENT": "openstacksdk"}


def token_of(name, domain="default"):
    user, project = {"id": "u1", "name": name, "domain": {"id": domain}}, {"id": "p1", "name": "shop"}
    return {"HTTP_X_AUTH_TOKEN": "the-token", "validated": {"token": {"user": user, "project": project}}}


def api(environ, start_response):
    """As behind keystonemiddleware and a router, which both change the environment."""
    if "validated" in environ:
        environ["keystone.token_info"] = environ["validated"]
    environ["PATH_INFO"] = "/routed"
    start_response(environ.get("status", "200 OK"), [("X-OpenStack-Request-ID", REQUEST)])
    return [b"body"]


@pytest.fixture
def lines(caplog):
    caplog.set_level(logging.INFO, request_log.LOGGER)

    def send(method, path, application=api, **environ):
        caplog.clear()
        environ |= {"REQUEST_METHOD": method, "PATH_INFO": path, "REMOTE_ADDR": "10.0.0.1"}
        assert RequestLog(application, ("drills",))(environ, lambda *_: None) == [b"body"]
        return [record.getMessage().rpartition(" seconds=")[0] for record in caplog.records]

    return send


def test_a_line_names_the_user_and_has_neither_the_token_nor_the_query_string(lines):
    assert lines("DELETE", "/v2.0/security-groups/g1", status="204 No Content", QUERY_STRING="signature=abc",
                 HTTP_X_FORWARDED_FOR="1.1.1.1, 203.0.113.9", **token_of("alice")) == [
        "method=DELETE path=/v2.0/security-groups/g1 status=204 user=alice project=shop client=203.0.113.9 "
        f"request={REQUEST} global_request=- user_id=u1 project_id=p1"]


def test_the_token_of_a_console_is_left_out_of_the_path(lines):
    [line] = lines("GET", "/v2.1/os-console-auth-tokens/t1", **CLIENT)
    assert "path=/v2.1/os-console-auth-tokens/- " in line


def test_a_client_cannot_forge_a_user_a_field_or_a_line(lines):
    [line] = lines("GET", "/x user=admin\n\x1b[2J" + "é".encode().decode("latin-1"), HTTP_X_USER_NAME="admin",
                   **CLIENT)
    assert "path=/x%20user%3Dadmin%0A%1B[2Jé status=200 user=- " in line


@pytest.mark.parametrize(("method", "environ", "is_logged"), [
    ("GET", {}, False), ("GET", token_of("drills"), False),
    ("GET", {"status": "503 Service Unavailable"}, True), ("GET", CLIENT, True), ("POST", {}, True),
    ("GET", {"QUERY_STRING": "Signature=s"}, True), ("GET", {"HTTP_X_AUTH_TOKEN": "refused"}, True),
    ("GET", token_of("alice"), True), ("GET", token_of("drills", "another"), True),
    ("DELETE", token_of("drills"), True)])
def test_only_checks_that_succeed_leave_no_line(lines, method, environ, is_logged):
    assert len(lines(method, "/", **environ)) == is_logged


def test_a_crash_is_logged_as_an_error(lines, caplog):
    with pytest.raises(ZeroDivisionError):
        lines("PUT", "/v2/images/i1", lambda *_: 1 / 0)
    [record] = caplog.records
    assert record.levelno == logging.ERROR
    assert "path=/v2/images/i1 status=500" in record.getMessage()


def test_it_loads_the_module_that_uwsgi_names(caplog):
    caplog.set_level(logging.INFO, request_log.LOGGER)
    application = request_log.load({"fournines-module": b"wsgiref.simple_server:demo_app",
                                    "fournines-check-users": b"drills"})
    [body] = application({"REQUEST_METHOD": "POST", "PATH_INFO": "/"}, lambda *_: None)
    assert body.startswith(b"Hello world")
    assert "method=POST path=/ status=200" in caplog.text

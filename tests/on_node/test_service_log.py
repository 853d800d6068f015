"""The handler of OpenStack's daemons. tests/upstream/test_logs.py loads it through oslo.log."""

from __future__ import annotations

import logging
import os
import time

import pytest

from fournines.on_node.openstack import service_log
from fournines.on_node.openstack.service_log import without_secrets


@pytest.fixture(autouse=True)
def _stock_loggers(monkeypatch):
    monkeypatch.setattr(logging.Logger, "isEnabledFor", logging.Logger.isEnabledFor)


@pytest.mark.parametrize(("level", "priority"), [
    (5, 7), (10, 7), (20, 6), (21, 6), (30, 4), (40, 3), (50, 2)])
def test_every_line_of_a_message_has_the_priority_of_its_level(level, priority):
    record = logging.makeLogRecord({"levelno": level, "msg": "one\n<0>two token=abc"})
    assert service_log.JournalHandler("nova").format(record) == (
        f"<{priority}>one\n<{priority}><0>two token=********")


@pytest.mark.parametrize("text", [
    '{"adminPass": "a \\" hunter2", "kept": 1}', "{'user': {'password': u'a hunter2'}, 'kept': 1}",
    'b"{\\"secret\\": \\"hunter2\\", \\"kept\\": 1}"', "user_data='hunter2',kept=1",
    "kept password = hunter2",
    "GET /vnc?token=hunter2&kept", "/vnc.html?path=%3Ftoken%3Dhunter2 kept", "?temp_url_sig=hunter2&kept",
    "X-Auth-Token: gAAAAABhunter2_0123456789-abcdefgh kept", "/os-console-auth-tokens/hunter2 kept",
    "rabbit://a:hunter2@10.0.0.1:5672,a:hunter2@kept:5672/",
    "kept {'password': ['a]',\n 'hunter2']}",
    "kept Invalid input for field 'identity/password/user/password': ['hunter2'] is not of type 'string'\n\n"
    "On instance['identity']['password']['user']['password']:\n    ['hunter2']",
    "kept Invalid input for field/attribute password. Value: hunter2. 'hunter2' is too short",
    'kept {"password": "cut off hunter2', f"kept key = AQ{'hunter2':A<36}=="])
def test_what_looks_like_a_secret_is_masked(text):
    assert "hunter2" not in without_secrets(text)
    assert "kept" in without_secrets(text)


@pytest.mark.parametrize("text", [
    "Invalid token: it has expired", "secret_uuid=5ad0", "http://10.0.0.1/v3/users/a@example.org",
    "method=POST path=/v3/users/u1/password status=204 user=password%3D project=token client=10.0.0.1"])
def test_other_text_stays(text):
    assert without_secrets(text) == text


def test_a_file_turns_on_the_debug_messages_of_the_service_until_its_time(tmp_path):
    file = tmp_path / "debug"
    for name, level in (("own", logging.INFO), ("own.quiet", logging.WARNING), ("own_library", logging.INFO)):
        logging.getLogger(name).setLevel(level)
    service_log.allow_debugging("own", str(file))

    def debugged():
        return [name for name in ("own.api", "own.quiet", "own_library")
                if logging.getLogger(name).isEnabledFor(logging.DEBUG)]

    assert debugged() == []
    file.touch()
    os.utime(file, (0, time.time() + 60))
    assert debugged() == ["own.api"]
    os.utime(file, (0, time.time() - 1))
    assert debugged() == []

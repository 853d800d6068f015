"""logs and support-bundle as a user runs them. The fake nodes' journals go through the nodes' own code."""

from __future__ import annotations

import asyncio
import base64
import json
import os
import signal
import tarfile
from pathlib import Path

import pytest

from cli.test_apply import file as file
from fournines import api, cli
from fournines.blueprint.requests import Failed, Run
from fournines.cluster.needs import SecretKind
from fournines.on_node.host import search_journal

GROUP, NOON_US = "6f1c2a9e-0000-4000-8000-000000000001", 1_700_049_600_000_000
SECRET = "one-of-the-store"


@pytest.fixture
def journals(file, world):
    """By node: the second after noon and the message of each entry of neutron-api, oldest first."""
    assert api.apply(api.load(file)).outcome == "done"
    api.load(file).store().put({"store.other": (SecretKind.PASSWORD, SECRET)})
    messages = {name: [] for name in world.nodes}

    def searched(name, request):
        query = json.loads(request.env[search_journal.VARIABLE])
        lines = [json.dumps({"__REALTIME_TIMESTAMP": str(NOON_US + second * 1_000_000), "PRIORITY": "4",
                             "_SYSTEMD_UNIT": "neutron-api.service", "MESSAGE": message}).encode() + b"\n"
                 for second, message in reversed(messages[name])]
        packed, ended = search_journal.collect(lines, query)
        services = [each for each in query["services"] if search_journal.units_of(each, ["neutron-api"])]
        printed = {"entries": base64.b64encode(packed).decode(), "ended": ended, "services": services}
        return {"rc": 0, "stdout": json.dumps(printed), "stderr": ""}

    for name, node in world.nodes.items():
        node.script(is_search, lambda request, name=name: searched(name, request))
        node.script(is_shell, {"rc": 0, "stdout": "up\x1b[2J\n", "stderr": ""})
    return messages


def is_search(request):
    return isinstance(request, Run) and search_journal.VARIABLE in request.env


def is_shell(request):
    return isinstance(request, Run) and request.argv[-1].startswith("exec 2>&1; ")


def run(capsys, *argv):
    code = cli.run([str(word) for word in argv])
    return code, *capsys.readouterr()


def test_the_newest_entries_of_all_nodes_are_merged_by_time(file, journals, capsys):
    journals["ctl1"] += [(1, f"GET {GROUP}"), (4, f"2023-11-15 12:00:04.000 7 WARNING DELETE {GROUP}")]
    journals["ctl3"] += [(2, f"PUT {GROUP.upper()}"), (3, "PUT another")]
    code, out, err = run(capsys, "logs", file, "--resource", GROUP, "--limit", 2)
    assert code == 0
    assert out.splitlines() == [f"2023-11-15T12:00:02.000Z ctl3 neutron-api warning PUT {GROUP.upper()}",
                                f"2023-11-15T12:00:04.000Z ctl1 neutron-api warning DELETE {GROUP}"]
    assert "these are the newest 2" in err
    assert len(api.logs(api.load(file), resource=GROUP, text="delete").entries) == 1


def test_a_node_that_cannot_be_searched_is_named(file, journals, world, capsys):
    journals["ctl1"].append((1, "here"))
    world.nodes["ctl2"].unreachable = "it is off"
    world.nodes["ctl3"].script(is_search, Failed("no space left"))
    code, out, err = run(capsys, "logs", file, "--json")
    assert code == 1
    assert json.loads(out) == {
        "entries": [{"time": "2023-11-15T12:00:01+00:00", "node": "ctl1", "unit": "neutron-api.service",
                     "level": "warning", "message": "here"}],
        "truncated": False, "incomplete": {"ctl2": "it is off", "ctl3": "no space left"}}
    assert "incomplete: ctl2: it is off" in err


def test_a_message_stays_one_line_of_text_without_secrets(file, journals, capsys):
    journals["ctl1"].append((1, list(f"[bold]\x1b[2J\n\u202e{SECRET} token=abc".encode())))
    _, out, _ = run(capsys, "logs", file, "--text", "[BOLD]")
    assert out.endswith(" warning [bold]\\x1b[2J\\n\\u202e******** token=********\n")


@pytest.mark.parametrize(("argv", "error"), [
    (("logs", "--request", "x\x1b"), '"x\\x1b" is not the ID of a request'),
    (("logs", "--resource", "web"), "not the ID of a resource"), (("logs", "--text", ""), "cannot search"),
    (("logs", "--since", "noon"), "not a time"), (("logs", "--since", "9" * 30 + "d"), "not a time"),
    (("logs", "--since", "1h", "--until", "2h"), "ends before"), (("logs", "--limit", "0"), "limit is 0"),
    (("logs", "--node", "ctl9"), 'no node "ctl9"'), (("logs", "--service", "neut"), 'service "neut"'),
    (("support-bundle", "--out", "cluster.yaml"), "exists"),
    (("support-bundle", "--out", "no/case.tar.gz"), "not a directory")])
def test_bad_input_is_refused(file, journals, capsys, argv, error):
    code, out, err = run(capsys, *argv, file)
    assert (code, out) == (1, "")
    assert error in err


def test_the_options_reach_journalctl(file, journals, world, capsys):
    run(capsys, "logs", file, "--node", "ctl2", "--text", "-a.*", "--level", "error", "--service", "neutron",
        "--since", "2023-11-15T12:00", "--until", "2023-11-15T14:00+01:00")
    [request] = [each for node in world.nodes.values() for each in node.asked if is_search(each)]
    command = search_journal.command(json.loads(request.env[search_journal.VARIABLE]), ["neutron-api"])
    assert {"--priority=3", "--unit=neutron-api", "--since=@1700049600.000000", "--until=@1700053200.000000",
            r"--grep=\-a\.\*"} <= set(command)


def test_a_service_is_the_first_words_of_its_units():
    units = ["nova-api.service", "novnc.service", "fournines-nova-ssh.service", "ceph-osd@1.service"]
    assert search_journal.units_of("nova", units) == ["nova-api.service", "fournines-nova-ssh.service"]
    assert search_journal.units_of("ceph-osd", units) == ["ceph-osd@1.service"]


def test_entries_that_do_not_fit_into_a_reply_are_reported(file, journals):
    journals["ctl1"] += [(second, os.urandom(20_000).hex()) for second in range(60)]
    found = api.logs(api.load(file))
    assert "did not fit" in found.incomplete["ctl1"]
    assert found.entries[-1].message == journals["ctl1"][-1][1]


def test_a_bundle_is_private_masked_and_names_what_is_missing(file, journals, world, capsys):
    journals["ctl1"].append((1, f"refused {SECRET} and {base64.b64encode(SECRET.encode()).decode()}"))
    world.nodes["ctl3"].unreachable = "it is off"
    file.write_text(f"{file.read_text()}# {SECRET}\n")
    code, out, err = run(capsys, "support-bundle", file)
    path = Path(out.strip())
    assert (code, path.stat().st_mode & 0o777) == (0, 0o600)
    assert "incomplete: ctl3: it is off" in err
    with tarfile.open(path) as archive:
        texts = {each.name.removeprefix("support-bundle/"): archive.extractfile(each).read().decode()
                 for each in archive}
    assert texts["nodes/ctl1/journal.log"].endswith("refused ******** and ********\n")
    assert texts["nodes/ctl2/system.txt"] == "up\\x1b[2J\n"
    assert "incomplete: ctl3: it is off" in texts["about.txt"]
    assert "invariants hold" in texts["verify.txt"]
    assert not [name for name, text in texts.items() if SECRET in text]


def test_a_bundle_needs_the_secret_store(file, journals, capsys):
    api.load(file).secrets_file.unlink()
    code, _, err = run(capsys, "support-bundle", file)
    assert code == 1
    assert "cannot be masked" in err


@pytest.mark.parametrize("command", ["logs", "support-bundle"])
def test_ctrl_c_leaves_no_file(file, journals, world, capsys, command):
    def interrupt(_request):
        signal.raise_signal(signal.SIGINT)
        raise asyncio.CancelledError   # as a real node's wait does then

    world.nodes["ctl2"].script(is_search, interrupt)
    before = set(file.parent.iterdir())
    assert run(capsys, command, file)[:2] == (130, "")
    assert set(file.parent.iterdir()) == before

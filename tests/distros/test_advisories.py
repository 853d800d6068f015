"""The advisories of a cluster file, with OSV's part served on loopback."""

from __future__ import annotations

import json
import socket
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from packaging.version import Version

from distros.test_locked_release import HASH, written
from fournines import api
from fournines.cli import run
from fournines.distros import ceph, platform_of
from fournines.distros.advisories import engines, known
from fournines.operations.checking.exposure import CONDITIONS, Status

NO_VERIFICATION = "config: {glance: {oslo_messaging_rabbit: {ssl_enforce_hostname_verification: false}}}"
OF_CEPH = {"CVE-2025-30156": "protected", "CVE-2026-50152": "protected", "CVE-2026-39944": "unused",
           "CVE-2026-54330": "unused"}
ENTRIES = {"GHSA-1": {"aliases": ["CVE-2099-1"], "summary": "A \x1b[2J flaw"},
           "PYSEC-1": {"aliases": ["CVE-2099-1"], "details": "The same flaw"},
           "PYSEC-2": {"details": "On the second page\nmore"},
           "GHSA-3": {"aliases": ["CVE-2026-90460"], "summary": "Known to the release"}}
ENGINES = {engine.name for engine in engines()}
SMALLEST = Path(__file__).parents[2] / "examples" / "smallest.yaml"


def of_debian(cve: str, fixed_in: str) -> dict:
    affected = [{"package": {"name": "rabbitmq-server", "ecosystem": ecosystem},
                 "ranges": [{"events": [{"introduced": "0"}, *[{"fixed": "9-1"}] * (ecosystem == fixed_in)]}]}
                for ecosystem in ("Debian:13", "Debian:14")]
    return {f"DEBIAN-{cve}": {"upstream": [cve], "details": "A flaw", "affected": affected}}


OF_DEBIAN = {**of_debian("CVE-2099-2", "Debian:14"), **of_debian("CVE-2099-3", "Debian:13"),
             **of_debian("CVE-2026-66079", ""), **of_debian("CVE-2026-67419", "")}


def statuses(file, *, of_engines: bool = False) -> dict[str, str]:
    return {advisory.id: advisory.status for advisory in api.advisories(api.load(file)).advisories
            if (advisory.package in ENGINES) == of_engines}


class Osv(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        queries = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["queries"]
        self.server.queries += queries
        self.answer(self.server.broken or {"results": [self.result(query) for query in queries]})

    def result(self, query: dict) -> dict:
        if query["package"] == {"name": "rabbitmq-server", "ecosystem": "Debian:13"}:
            return {"vulns": [{"id": name} for name in OF_DEBIAN]}
        if query["package"] != {"name": "keystone", "ecosystem": "PyPI"}:
            return {}
        if query.get("page_token") == "more":
            return {"vulns": [{"id": "PYSEC-2"}]}
        return {"vulns": [{"id": "GHSA-1"}, {"id": "PYSEC-1"}, {"id": "GHSA-3"}], "next_page_token": "more"}

    def do_GET(self) -> None:
        self.answer((ENTRIES | OF_DEBIAN)[self.path.removeprefix("/v1/vulns/")])

    def answer(self, data: dict) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(data).encode())

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def osv(monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with ThreadingHTTPServer(("127.0.0.1", 0), Osv) as server:
        server.queries, server.broken, server.url = [], None, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize("release", ["2026.1", "2026.2"])
def test_every_advisory_knows_the_locked_version(release):
    environment = platform_of(release).release.environment
    for advisory in (each for each in known() if each.package not in ("ceph", *ENGINES)):
        assert advisory.affects(environment.wheel(advisory.package).version) is not None, advisory.id
        assert advisory.condition in ("", *CONDITIONS)


def test_what_the_lock_has_not_fixed_is_listed(tmp_path):
    assert statuses(written(tmp_path, "everything")) == {
        "CVE-2026-90460": "exposed", "OSSN-0101": "exposed", "OSSN-0105": "protected",
        "OSSN-0097": "protected", "LP-2167496": "protected",
        "OSSN-0096": "protected", "CVE-2026-71196": "protected", **OF_CEPH}
    assert statuses(written(tmp_path, "everything", release="2026.2")) == {
        "LP-2167496": "protected", "OSSN-0096": "protected", **OF_CEPH}


def test_ceph_is_listed_on_a_packaged_release_too_and_an_external_one_is_unknown(tmp_path, capsys):
    file = written(tmp_path, "cloud", release="2025.1")
    assert (run(["advisories", str(file)]), statuses(file)) == (1, OF_CEPH)
    assert "is exposed until fournines upgrade" in " ".join(capsys.readouterr().out.split())
    external = file.read_text().replace("file_size: 10GiB", "external: {config: a, keyrings: b}")
    file.write_text(external.replace("storage, ", ""))
    assert (run(["advisories", str(file)]), statuses(file)["CVE-2025-30156"]) == (1, "unknown")


def test_a_lock_without_the_fix_of_ceph_is_exposed(tmp_path, monkeypatch):
    earlier = replace(ceph.lock(), version="20.2.3")
    monkeypatch.setattr(ceph, "lock", lambda: earlier)
    assert statuses(written(tmp_path, "cloud"))["CVE-2026-50152"] == "exposed"


@pytest.mark.parametrize(("more", "advisory", "status"), [
    ("", "OSSN-0101", "unused"),
    (NO_VERIFICATION, "OSSN-0096", "exposed"),
    ("config: {glance: {DEFAULT: {enabled_import_methods: '[web-download]'}}}", "CVE-2026-71196", "exposed"),
    ("policies: {glance: open.yaml}", "OSSN-0105", "exposed"),
    ("config: {glance: {oslo_policy: {policy_dirs: [/etc/glance/own.d]}}}", "OSSN-0105", "exposed"),
    (f"wheels: {{pins: {{keystonemiddleware: 12.0.0 {HASH}}}}}", "OSSA-2026-050", "exposed"),
    (f"wheels: {{pins: {{oslo-messaging: 17.3.0 {HASH}}}}}", "OSSN-0096", "exposed"),
    (f"wheels: {{pins: {{keystone: 29.1.1 {HASH}}}}}", "CVE-2026-90460", "unknown")])
def test_settings_and_pins_decide(tmp_path, more, advisory, status):
    (tmp_path / "open.yaml").write_text('tasks_api_access: "role:admin"\n')
    assert statuses(written(tmp_path, "three-controllers", more))[advisory] == status


def test_aodh_without_its_filter_is_exposed(tmp_path):
    file = written(tmp_path, "everything", "config: {aodh: {api: {paste_config: /etc/aodh/own.ini}}}")
    assert statuses(file)["LP-2167496"] == "exposed"


def test_check_names_what_is_exposed_and_keeps_its_json(tmp_path, capsys):
    assert run(["check", str(written(tmp_path, "three-controllers")), "--json"]) == 0
    out, err = capsys.readouterr()
    assert json.loads(out) == []
    assert ("CVE-2026-90460 (keystone)" in err, "OSSN-0101" in err) == (True, False)


def test_a_new_cloud_is_exposed_only_where_no_remedy_exists():
    exposed = api.advisories(api.load(SMALLEST)).having(Status.EXPOSED)
    assert {advisory.id for advisory in exposed} == {"CVE-2026-5367", "CVE-2026-5265"}
    assert all("Debian 13 had no fixed package" in advisory.remedy for advisory in exposed)


def test_each_advisory_of_an_engine_has_a_source_and_a_condition():
    for advisory in known():
        if advisory.package in ENGINES:
            assert advisory.reference, advisory.id
            assert advisory.condition in CONDITIONS or advisory.protected or advisory.unused, advisory.id
    for engine in engines():
        Version(engine.upstream_version)


def test_only_installed_engines_are_listed_and_the_firewall_decides(tmp_path):
    with_firewall = statuses(SMALLEST, of_engines=True)
    assert (with_firewall["CVE-2026-66079"], with_firewall["CVE-2026-81627"]) == ("protected", "unknown")
    assert "CVE-2026-10649" not in with_firewall
    file = tmp_path / "open.yaml"
    file.write_text(SMALLEST.read_text() + "  firewall: false\n")
    without = statuses(file, of_engines=True)
    assert (without["CVE-2026-66079"], without["GHSA-6vch-q96h-7gc3"]) == ("exposed", "unknown")


def test_debian_12_has_no_list(capsys, osv):
    file = SMALLEST.with_name("three-controllers-zed.yaml")
    assert run(["advisories", str(file), "--osv-url", osv.url]) == 0
    assert ("OpenStack or the engines" in capsys.readouterr().out, osv.queries) == (True, [])


def test_on_a_packaged_release_osv_adds_what_debian_has_not_fixed(tmp_path, capsys, osv):
    file = written(tmp_path, "three-controllers", release="2025.1")
    assert run(["advisories", str(file)]) == 0
    assert "security-tracker.debian.org" in capsys.readouterr().out
    assert run(["advisories", str(file), "--osv-url", osv.url, "--json"]) == 2
    (added,) = (each for each in json.loads(capsys.readouterr().out)["advisories"] if each["source"] == "osv")
    assert (added["id"], added["aliases"]) == ("DEBIAN-CVE-2099-2", ["CVE-2099-2"])
    assert {query["package"]["ecosystem"] for query in osv.queries} == {"Debian:13"}


def test_osv_adds_each_further_flaw_once(tmp_path, capsys, osv):
    file = written(tmp_path, "three-controllers", f"wheels: {{pins: {{keystone: 29.0.0 {HASH}}}}}")
    assert run(["advisories", str(file), "--osv-url", osv.url, "--json"]) == 1
    result = json.loads(capsys.readouterr().out)
    assert {entry["id"]: entry["effect"] for entry in result["advisories"] if entry["source"] == "osv"} == {
        "GHSA-1": r"A \x1b[2J flaw", "PYSEC-2": "On the second page", "DEBIAN-CVE-2099-2": "A flaw"}
    asked = {query["package"]["name"]: query["version"] for query in osv.queries}
    assert (asked["keystone"], "nova" in asked, result["osv_asked"]) == ("29.0.0", False, True)


def test_it_says_when_osv_could_not_be_asked(tmp_path, capsys, osv):
    file, osv.broken = str(written(tmp_path, "three-controllers")), {"results": []}
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        for url in (f"http://127.0.0.1:{closed.getsockname()[1]}", osv.url):
            assert run(["advisories", file, "--osv-url", url]) == 1
            out, err = capsys.readouterr()
            assert "could not ask OSV" in err
            assert ("CVE-2026-90460" in out, "OSV was not asked" in out) == (True, True)

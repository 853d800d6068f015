"""``fournines audit`` on trees, files and a cluster file: what it prints, and how it exits."""

from __future__ import annotations

import json
import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

from fournines import cli
from fournines.audit.rule import RULES

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "examples" / "three-controllers.yaml"
SLOW = "listen web\n bind :80\n option httpchk\n timeout check 1m\n server a 10.0.0.1:80 check\n"


def run(*argv: str | Path) -> int:
    return cli.run(["audit", *map(str, argv)])


@pytest.fixture
def slow(tmp_path: Path) -> Path:
    """A tree whose worst finding is a warning."""
    path = tmp_path / "ctl1" / "etc" / "haproxy" / "haproxy.cfg"
    path.parent.mkdir(parents=True)
    path.write_text(SLOW)
    return tmp_path


def test_the_guide_fails_an_audit(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(ROOT / "tests" / "guide") == 1
    out = capsys.readouterr().out
    assert out.startswith("fix first\n  1. error ")
    assert "\nerror: data loss or split-brain\n" in out
    assert "haproxy.cfg:56: server controller2 of keystone_admin_cluster has 10.0.0.2.42, which is" in out


def test_a_cluster_file_is_rendered_and_passes(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(EXAMPLE) == 0
    assert re.match(r"\d+ notes? not shown: add --notes\n\nread: ", capsys.readouterr().out)
    assert run(EXAMPLE, "--fail-on", "warning", "--notes") == 0
    out = capsys.readouterr().out
    assert "ctl1/etc/haproxy/haproxy.cfg:" in out
    assert " files of 3 nodes" in out
    assert out.startswith("notes\n")
    assert "data los" not in out


def test_a_cluster_file_accepts_rules_with_a_reason(slow: Path,
                                                    capsys: pytest.CaptureFixture[str]) -> None:
    file = slow / "cluster.yaml"
    accepts = "{HAP007: a test, HAP012: a test, XYZ999: a test}"
    file.write_text(f"{EXAMPLE.read_text()}\naudit: {{accept: {accepts}}}\n")
    # an ignore comment without effect
    assert run(slow / "ctl1", file, "--fail-on", "warning", "--json") == 1
    told = json.loads(capsys.readouterr().out)
    assert {item["accepted"] for item in told if item["rule"] == "HAP007"} == {"a test"}
    assert [(item["file"], item["summary"]) for item in told if item["rule"] == "AUD003"] == [
        (str(file), "there is no rule XYZ999 to be accepted")]
    file.write_text(file.read_text().replace(", XYZ999: a test", ""))
    log = slow / "log.sarif"
    assert run(slow / "ctl1", file, "--fail-on", "warning", "--sarif", log) == 0
    results = json.loads(log.read_text())["runs"][0]["results"]
    assert {item["suppressions"][0]["kind"] for item in results if item["ruleId"] == "HAP007"} == {"external"}


@pytest.mark.parametrize(("threshold", "code"), [("error", 0), ("warning", 1), ("info", 1)])
def test_the_threshold_decides_the_exit_code(slow: Path, threshold: str, code: int) -> None:
    assert run(slow, "--fail-on", threshold) == code


def test_json_has_rule_file_line_and_remedy(slow: Path, capsys: pytest.CaptureFixture[str]) -> None:
    run(slow, "--json")
    found = {item["rule"]: item for item in json.loads(capsys.readouterr().out)}
    item = found["HAP007"]
    assert (item["file"], item["line"]) == (str(slow / "ctl1/etc/haproxy/haproxy.cfg"), 5)
    assert (item["severity"], item["accepted"], item["effect"]) == ("warning", "", "slow or noisy recovery")
    assert "over 15 s" in item["summary"]
    assert item["remedy"]


def test_junit_has_a_case_for_each_rule(slow: Path, tmp_path: Path) -> None:
    path = slow / "ctl1" / "etc" / "haproxy" / "haproxy.cfg"
    path.write_text(SLOW + "\x01 \ufffe\n # fournines: ignore HAP012 because a test\n")
    assert run(slow, "--junit", tmp_path / "a.xml", "--fail-on", "warning") == 1
    (suite,) = ElementTree.parse(tmp_path / "a.xml").getroot()   # noqa: S314  our own
    failed = {case.get("name", "").split()[0] for case in suite if case.find("failure") is not None}
    assert len(suite) == len(RULES) == int(suite.get("tests", ""))
    assert "HAP007" in failed
    assert len(failed) == int(suite.get("failures", ""))


def test_sarif_is_written_beside(slow: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(slow, "--sarif", tmp_path / "a.sarif") == 0
    assert json.loads((tmp_path / "a.sarif").read_text())["version"] == "2.1.0"
    assert "HAP007" in capsys.readouterr().out
    assert run(slow, "--sarif", tmp_path / "no" / "a.sarif") == 1
    assert "a.sarif cannot be written" in capsys.readouterr().err


def test_a_rule_is_explained(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("--explain", "hap005") == 0
    assert "HAP005 warning Several Galera nodes take writes" in capsys.readouterr().out
    assert run("--explain", "HAP999") == 1
    assert "there is no rule HAP999" in capsys.readouterr().err


def test_an_audit_of_nothing_is_an_error_and_not_a_pass(tmp_path: Path,
                                                        capsys: pytest.CaptureFixture[str]) -> None:
    assert run() == 1
    assert run(tmp_path) == 1
    assert run(tmp_path / "gone") == 1
    err = capsys.readouterr().err
    assert "nothing was named" in err
    assert "no file of a kind that is audited" in err
    assert "gone: there is no such file or directory" in err


def test_nothing_is_written_where_it_reads(slow: Path) -> None:
    before = {path: path.stat().st_mtime_ns for path in slow.rglob("*")}
    run(slow)
    assert {path: path.stat().st_mtime_ns for path in slow.rglob("*")} == before


UNCHECKED = "listen web\n bind :80\n server a 10.0.0.1:80\n server b 10.0.0.2:80\n"


def test_every_run_ends_with_an_account_of_the_files(slow, capsys):
    (slow / "ctl1/etc/passwd").write_text("root\n")
    (slow / "ctl1/etc/sysctl.conf").write_text("nonsense\n")
    account = ("read: 2 files (haproxy 1, sysctl 1)\nskipped: 1 file, 1 of them in no audited format\n"
               f"  {slow}/ctl1/etc/passwd: not an audited format\n"
               "not understood: 1 line in 1 file (AUD002)\n")
    run(slow)
    assert account in capsys.readouterr().out
    for option in ("--json", "--fix", "--timing"):
        run(slow, option)
        assert account in capsys.readouterr().err


@pytest.mark.parametrize(("name", "text", "said"), [
    ("haproxy.cfg", "", "the file is empty"), ("haproxy.cfg", "# later\n", "only comments"),
    ("notes.txt", "buy milk\n", "--format-of")])
def test_an_audit_that_evaluated_nothing_fails(tmp_path, capsys, name, text, said):
    (tmp_path / name).write_text(text)
    assert run(tmp_path / name) == 1
    assert said in capsys.readouterr().out
    assert run(tmp_path / name, "--timing") == 1


def test_format_of_names_the_kind(tmp_path, capsys):
    path = tmp_path / "a=b.yaml"
    path.write_text("-l 0.0.0.0\n")
    for paths in ((), (path,), (tmp_path,)):
        assert run(*paths, "--format-of", f"{path}=memcached") == 1
        assert "MEM002" in capsys.readouterr().out
    for wrong, said in ((f"{path}=apache", "the formats are: "), ("haproxy", "PATH=KIND"),
                        (f"{tmp_path}/gone=haproxy", "no such file")):
        assert run("--format-of", wrong) == 1
        assert said in capsys.readouterr().err


def test_repeats_are_one_finding_with_a_count(tmp_path, capsys):
    more = "".join(f" server s{n} 10.0.1.{n}:80\n" for n in range(8))
    (tmp_path / "haproxy.cfg").write_text(UNCHECKED + more)
    run(tmp_path)
    out = capsys.readouterr().out
    assert (out.count("HAP001"), out.count(" also ")) == (1, 3)
    assert "(10 places)" in out
    assert "\n1 error at 10 places" in out
    run(tmp_path, "--verbose")
    assert capsys.readouterr().out.count(" also ") == 9
    run(tmp_path, "--json")
    assert [(item["group"], item["count"]) for item in json.loads(capsys.readouterr().out)] == [(1, 10)] * 10


def test_with_a_baseline_only_new_findings_fail(tmp_path, capsys):
    def report(day, text):
        path = tmp_path / f"sosreport-lb1-2026-01-0{day}-abc" / "etc/haproxy/haproxy.cfg"
        path.parent.mkdir(parents=True)
        path.write_text(text)
        return path.parents[2]

    baseline = tmp_path / "baseline.json"
    assert run(report(1, UNCHECKED), "--json") == 1
    baseline.write_text(capsys.readouterr().out)
    assert run(report(2, "# the lines have moved\n" + UNCHECKED), "--baseline", baseline) == 0
    assert "nothing found, 2 in the baseline" in capsys.readouterr().out
    assert run(report(3, UNCHECKED + " server c 10.0.0.3:80\n"), "--baseline", baseline) == 1
    out = capsys.readouterr().out
    assert "server c of web" in out
    assert "server a of web" not in out
    assert run(report(4, ""), "--baseline", baseline) == 1


@pytest.mark.parametrize("text", [None, "", "{}", "[1]", '[{"rule": "HAP001"}]'])
def test_a_bad_baseline_is_refused(slow, capsys, text):
    if text is not None:
        (slow / "b.json").write_text(text)
    assert run(slow, "--baseline", slow / "b.json") == 1
    assert "--json > baseline.json" in capsys.readouterr().err

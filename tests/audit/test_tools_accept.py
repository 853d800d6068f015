"""The audit fully parses every example from Debian's packages that the program itself accepts."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from fournines.audit.cloud import Cloud, File
from fournines.audit.collect import collect
from fournines.audit.evaluate import evaluate
from fournines.audit.knowledge.keywords import HAPROXY_REMOVED, HAPROXY_REMOVED_GLOBAL
from fournines.audit.rule import RULES
from fournines.errors import Unparsable
from fournines.findings import Severity
from fournines.formats import cib, corosync, drbd, haproxy, keepalived
from fournines.formats.document import Complain

from .documented import cib_examples, corosync_examples

HAPROXY, KEEPALIVED, DRBD = (sorted(path for pattern in patterns for path in Path("/").glob(pattern))
                             for patterns in (
    ("usr/share/doc/haproxy/examples/*.cfg", "etc/haproxy/haproxy.cfg"),
    ("usr/share/doc/keepalived/samples/keepalived.conf*", "etc/keepalived/keepalived.conf.sample"),
    ("usr/share/doc/drbd-utils/examples/*", "etc/drbd.conf", "etc/drbd.d/global_common.conf"),
))


def understood(path: Path, parse: Callable[[str, Complain], object]) -> list[Unparsable]:
    """The parser's problems with a file. The file is also audited, which must not fail."""
    problems: list[Unparsable] = []
    document = parse(path.read_text(encoding="utf-8", errors="replace"), problems.append)
    evaluate(Cloud((File("a", str(path), str(path), document, tuple(problems)),)))
    return problems


def accepted(*argv: str) -> bool:
    return subprocess.run(argv, check=False, capture_output=True, timeout=60).returncode == 0


def accepted_of(texts: list[str], named: Path, *argv: str) -> list[Path]:
    """Files with the texts that a tool accepts."""
    files = [named.with_name(f"{number}-{named.name}") for number in range(len(texts))]
    for file, text in zip(files, texts, strict=True):
        file.write_text(text)
    return [file for file in files if accepted(*argv, str(file))]


@pytest.mark.tool("haproxy", "haproxy")
def test_haproxys_examples(tool: str) -> None:
    taken = [path for path in HAPROXY if accepted(tool, "-c", "-f", str(path))]
    assert len(taken) >= 5
    assert not [(path, problem) for path in taken for problem in understood(path, haproxy.parse)]


@pytest.mark.tool("keepalived", "keepalived")
def test_keepaliveds_examples(tool: str) -> None:
    """Keepalived refuses some for their interface names. The parser must read those too."""
    assert sum(accepted(tool, "--config-test", "-f", str(path)) for path in KEEPALIVED) >= 10
    assert not [(path, problem) for path in KEEPALIVED for problem in understood(path, keepalived.parse)]


@pytest.mark.tool("drbdadm", "drbd-utils")
def test_drbds_examples(tool: str) -> None:
    taken = [path for path in DRBD if accepted(tool, "-c", str(path), "dump")]
    assert taken
    assert not [(path, problem) for path in taken for problem in understood(path, drbd.parse)]


@pytest.mark.tool("corosync", "corosync")
@pytest.mark.root
def test_corosyncs_examples(tool: str, tmp_path: Path) -> None:
    shipped = Path("/etc/corosync/corosync.conf").read_text(encoding="utf-8")
    taken = accepted_of([*corosync_examples(), shipped], tmp_path / "corosync.conf", tool, "-t", "-c")
    assert not [(path, problem) for path in taken for problem in understood(path, corosync.parse)]
    assert len(taken) >= 10


@pytest.mark.tool("crm_verify", "pacemaker-cli-utils")
def test_pacemakers_examples(tool: str, tmp_path: Path) -> None:
    examples = list(cib_examples())
    if not examples:
        pytest.skip("needs the books of the Debian package pacemaker-doc")
    taken = accepted_of(examples, tmp_path / "cib.xml", tool, "--xml-file")
    assert not [(path, problem) for path in taken for problem in understood(path, cib.parse)]
    assert len(taken) >= 70


@pytest.mark.tool("haproxy", "haproxy")
def test_haproxy_refuses_the_keywords_that_are_listed_as_removed(tool: str, tmp_path: Path) -> None:
    version = re.search(r"version (\d+)\.(\d+)", subprocess.check_output([tool, "-v"], text=True))
    path = tmp_path / "haproxy.cfg"
    path.write_text("listen a\n bind :80\n")
    assert accepted(tool, "-c", "-f", str(path))
    for section, removed in (("global", HAPROXY_REMOVED_GLOBAL), ("defaults", HAPROXY_REMOVED)):
        for keyword, (since, _) in removed.items():
            path.write_text(f"{section}\n {keyword} 1\nlisten a\n bind :80\n")
            gone = tuple(map(int, since.split("."))) <= tuple(map(int, version.groups()))
            assert accepted(tool, "-c", "-f", str(path)) is not gone, keyword


@pytest.mark.tool("haproxy", "haproxy")
def test_no_keyword_of_haproxys_examples_is_reported(tool: str) -> None:
    cloud = collect([path for path in HAPROXY if accepted(tool, "-c", "-f", str(path))])
    assert len(cloud.files) >= 5
    assert [verdict.what for verdict in evaluate(cloud, [RULES["AUD002"]]).open
            if verdict.severity is Severity.ERROR or "does not know" in verdict.what] == []

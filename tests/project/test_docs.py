"""The docs match the product: the reference is current, links resolve, quoted commands parse, and no page
is a diary."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

import pytest
import typer
from typer.core import TyperGroup

from fournines.cli import app

ROOT = Path(__file__).resolve().parents[2]
REFERENCE = ROOT / "docs" / "reference"
PERFORMANCE, CHANGELOG = ROOT / "docs" / "performance.md", ROOT / "CHANGELOG.md"
PAGES = sorted([*ROOT.glob("*.md"), ROOT / "benchmarks" / "README.md", *(ROOT / "docs").rglob("*.md")])
WRITTEN = [page for page in PAGES if REFERENCE not in page.parents]
PAGE_NAMES = [str(path.relative_to(ROOT)) for path in PAGES]
COMMAND = "fournines"
CLI = typer.main.get_command(app)
ENDS_A_COMMAND = ("|", ">", ">>", "&&", "||", ";", "&")
DECISION = re.compile(r"\bdecisions?[\s/_-]+\d+", flags=re.IGNORECASE)
MONTH = "(?:January|February|March|April|May|June|July|August|September|October|November|December)"
DATE = re.compile(rf"\b20\d\d-\d\d-\d\d\b|\b\d\d?\s{MONTH}\b|\b{MONTH}\s\d+")
RELEASE = re.compile(r"^## \d+\.\d+\.\d+ - \d{4}-\d\d-\d\d$", flags=re.MULTILINE)


def test_the_reference_matches_the_code(tmp_path: Path) -> None:
    """Otherwise: ``make reference``, and look at the difference."""
    subprocess.run([sys.executable, ROOT / "scripts" / "reference", tmp_path], check=True, timeout=300)
    made, kept = ({str(path.relative_to(root)): path.read_text(encoding="utf-8")
                   for path in root.rglob("*.md")} for root in (tmp_path, REFERENCE))
    assert kept.keys() == made.keys()
    for name, text in made.items():
        assert kept[name].splitlines() == text.splitlines(), f"{name} is old: make reference"


@pytest.mark.parametrize("page", PAGES, ids=PAGE_NAMES)
def test_every_link_resolves(page: Path) -> None:
    broken = [link for link in links(page.read_text(encoding="utf-8")) if not leads_somewhere(page, link)]
    assert not broken


@pytest.mark.parametrize("page", PAGES, ids=PAGE_NAMES)
def test_every_quoted_command_parses(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    refused = {line: reason for line in in_blocks(text) if (reason := refusal(line))}
    refused |= {line: reason for line in in_sentences(text)
                if (reason := refusal(line)) and not reason.startswith("Missing argument")}
    assert not refused


def test_the_contents_link_every_page() -> None:
    """The audit's rules have a list of their own."""
    contents = ROOT / "docs" / "README.md"
    linked = {contents.parent / link for link in links(contents.read_text(encoding="utf-8"))}
    pages = {page for page in contents.parent.rglob("*.md") if page.parent.name != "audit-rules"}
    assert pages - linked == {contents}


def test_no_page_cites_a_decision_record() -> None:
    """State the reason on the page of its subject instead."""
    benchmarks = [path for path in (ROOT / "benchmarks").rglob("*") if path.suffix in {".py", ".yaml"}]
    cited = {str(path.relative_to(ROOT)): found for path in (*WRITTEN, *benchmarks)
             if (found := DECISION.findall(path.read_text(encoding="utf-8")))}
    assert not cited
    assert not [path for folder in ("docs", "benchmarks") for path in (ROOT / folder).rglob("*decision*")]


def test_only_measurements_and_releases_have_dates() -> None:
    texts = {page: page.read_text(encoding="utf-8") for page in WRITTEN if page != PERFORMANCE}
    texts[CHANGELOG] = RELEASE.sub("", texts[CHANGELOG])
    assert not {str(page.relative_to(ROOT)): found for page, text in texts.items()
                if (found := DATE.findall(text))}


def test_citations_and_dates_are_found() -> None:
    text = ("Decision 7 and decisions\n30, in decisions/0012-x.md; a decision. "
            "2026-11-27, 29 November, May 2014.")
    assert DECISION.findall(text) == ["Decision 7", "decisions\n30", "decisions/0012"]
    assert DATE.findall(text) == ["2026-11-27", "29 November", "May 2014"]


def test_the_quoted_plan_matches_the_plan_view() -> None:
    """The excerpt in the how-to must appear in the plan view's own test."""
    quoted = (ROOT / "docs" / "how-to" / "read-a-plan.md").read_text(encoding="utf-8")
    view = (ROOT / "tests" / "report" / "cluster" / "test_plan_view.py").read_text(encoding="utf-8")
    block = re.search(r"^    Changes\n(?:    .*\n|\n(?=    ))+", quoted, flags=re.MULTILINE)
    assert block
    assert textwrap.dedent(block[0]) in view


def test_the_readme_begins_with_the_smallest_file() -> None:
    first_screen = (ROOT / "README.md").read_text(encoding="utf-8").splitlines(keepends=True)[:40]
    assert (ROOT / "examples" / "smallest.yaml").read_text(encoding="utf-8") in "".join(first_screen)


def test_the_readme_quotes_commands() -> None:
    quoted = list(in_blocks((ROOT / "README.md").read_text(encoding="utf-8")))
    assert "fournines apply cluster.yaml --via ssh" in quoted


@pytest.mark.parametrize("line", [
    "lab raise", "frobnicate", "plan --colour", "lab power ctl1 sideways", "lab link ctl1 replication",
    "plan one.yaml two.yaml", "render --node"])
def test_a_wrong_command_line_is_refused(line: str) -> None:
    assert refusal(f"{COMMAND} {line}")


@pytest.mark.parametrize("line", [
    "", "--version", "lab", "check", "plan --via ssh --out plan.json", "lab exec ctl1 -- ls --all /",
    "lab power ctl1 shut-down"])
def test_a_valid_command_line_is_accepted(line: str) -> None:
    assert not refusal(f"{COMMAND} {line}")


def test_links_and_commands_are_found() -> None:
    text = ("See [a](b.md#c) and ![d](e.svg), not `[x](y)`.\n"
            "Say `fournines plan --json`, `a fournines run`.\n\n"
            "    fournines apply | tee log   # why\n\n```\nfournines check x.yaml && fournines plan\n```\n")
    assert list(links(text)) == ["b.md#c", "e.svg"]
    assert list(in_sentences(text)) == ["fournines plan --json"]
    assert list(in_blocks(text)) == ["fournines apply", "fournines check x.yaml", "fournines plan"]


def links(text: str) -> Iterator[str]:
    """The targets of links and pictures outside of code, those to other sites left out."""
    prose = re.sub(r"`[^`\n]*`", "", re.sub(r"^```.*?^```", "", text, flags=re.DOTALL | re.MULTILINE))
    yield from (target for target in re.findall(r"\]\(([^)\s]+)\)", prose)
                if not re.match(r"[a-z]+:", target))


def leads_somewhere(page: Path, link: str) -> bool:
    """Whether the linked file exists, and the heading if the link names one."""
    name, _, anchor = link.partition("#")
    target = page.parent / name if name else page
    if not target.exists():
        return False
    return not anchor or anchor in anchors(target.read_text(encoding="utf-8"))


def anchors(text: str) -> set[str]:
    """The names that forges give to the headings of a page."""
    headings = re.findall(r"^#+ +(.*)$", text, flags=re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).strip().replace(" ", "-") for heading in headings}


def in_sentences(text: str) -> Iterator[str]:
    """Inline command lines, which may omit required arguments."""
    for typed in re.findall(r"`([^`\n]+)`", text):
        yield from commands_of(typed)


def in_blocks(text: str) -> Iterator[str]:
    """Our command lines in blocks of code, fenced or indented."""
    fenced = False
    for line in text.splitlines():
        fenced ^= line.lstrip().startswith("```")
        if fenced or line.startswith("    "):
            yield from commands_of(line.strip())


def commands_of(typed: str) -> Iterator[str]:
    """The fournines commands in one line of shell, excluding synopses."""
    if not typed.startswith(f"{COMMAND} ") or "[OPTIONS]" in typed:
        return
    words: list[str] = []
    for word in (*shlex.split(typed, comments=True), ";"):
        if word not in ENDS_A_COMMAND:
            words.append(word)
            continue
        if words and words[0] == COMMAND:
            yield shlex.join(words)
        words = []


def refusal(line: str) -> str:
    """Why the CLI would reject this line, or an empty string. Nothing is run.

    A bare command name is accepted without its arguments.
    """
    command, words = CLI, shlex.split(line)[1:]
    while isinstance(command, TyperGroup) and words and not words[0].startswith("-"):
        if words[0] not in command.commands:
            return f"there is no command {words[0]}"
        command, words = command.commands[words[0]], words[1:]
    if not words:
        return ""
    try:
        command.make_context(command.name, list(words))
    except typer.Exit:   # --help and --version
        return ""
    except typer.TyperException as problem:
        return problem.format_message()
    return ""


def test_the_performance_page_stays_short() -> None:
    assert len(PERFORMANCE.read_text(encoding="utf-8").split()) <= 3000

"""The HTML report: self-contained, and opened in a real browser."""

from __future__ import annotations

import json
import re
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from html import unescape
from html.parser import HTMLParser
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import pairwise
from pathlib import Path
from threading import Thread

import pytest
from markupsafe import escape

from fournines.drills.model.verdict import Verdict
from fournines.drills.store.reader import read_run
from fournines.drills.views.comparison import compare
from fournines.drills.views.page import comparison_page, run_page
from fournines.drills.views.run_view import run_view
from fournines.findings import Finding, Severity
from report.recorded_runs import BROKEN, fenced_run, kept_run, run_of_all

BROWSER = ("--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
           "--hide-scrollbars", "--disable-background-networking", "--disable-component-update",
           "--disable-sync", "--enable-logging=stderr", "--log-level=0")
OF_THE_BROWSER = re.compile(r"(http://)?[\w.-]+\.(google|googleapis)\.com[:/]")
"""What it asks for by itself, whatever it is shown, and more of it the longer it runs; here it only ever asks
our proxy."""


@pytest.fixture(scope="module")
def page() -> str:
    run = kept_run()
    return run_page(run, run_view(run))


class Outline(HTMLParser):
    """Headings, tables and pictures of a page, and tags that were never closed."""

    VOID = ("meta", "br", "img", "input", "hr", "link")

    def __init__(self, text: str) -> None:
        super().__init__()
        self.open: list[str] = []
        self.headings: list[int] = []
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.wrong: list[str] = []
        self.feed(text)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))
        if re.fullmatch("h[1-6]", tag):
            self.headings.append(int(tag[1]))
        if tag not in self.VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))

    def handle_endtag(self, tag: str) -> None:
        if not self.open or self.open.pop() != tag:
            self.wrong.append(tag)


def pages() -> Iterator[tuple[str, str]]:
    runs = [kept_run(), read_run(BROKEN)]
    for run in runs:
        yield run.name, run_page(run, run_view(run))
    yield "all", run_page(run_of_all(), run_view(run_of_all()))
    yield "fenced", run_page(fenced_run(), run_view(fenced_run()))
    yield "comparison", comparison_page(compare([run_view(run) for run in runs]))


@pytest.mark.parametrize("text", [pytest.param(text, id=name) for name, text in pages()])
def test_the_markup_is_well_formed_and_accessible(text: str) -> None:
    outline = Outline(text)
    assert (outline.wrong, outline.open) == ([], [])
    assert outline.headings[0] == 1
    assert outline.headings.count(1) == 1
    assert all(later - earlier <= 1 for earlier, later in pairwise(outline.headings))
    assert all(attributes.get("scope") for tag, attributes in outline.tags if tag == "th")
    names = [attributes for tag, attributes in outline.tags if attributes.get("role") == "img"]
    assert all(attributes.get("aria-label") for attributes in names)
    assert ("html", {"lang": "en"}) in outline.tags
    ids = [attributes["id"] for _, attributes in outline.tags if "id" in attributes]
    assert len(ids) == len(set(ids))


@pytest.mark.parametrize("text", [pytest.param(text, id=name) for name, text in pages()])
def test_nothing_is_fetched_and_nothing_is_run(text: str) -> None:
    outline = Outline(text)
    assert not {tag for tag, _ in outline.tags} & {"script", "link", "img", "iframe", "object"}
    assert not [name for _, attributes in outline.tags for name in attributes if name in ("src", "href")]
    assert "url(" not in text
    assert "@import" not in text


def test_it_says_the_verdict_first_and_everything_in_words(page: str) -> None:
    for said in ("The recovery target was met.", "3.35 s", "Of 1220 acknowledged writes, none was lost.",
                 "whole again 20.9 s after the undo", "52.6 minutes a year", "as predicted",
                 "ctl2: seen to hold it from 0.6 s after the fault", "database crash",
                 "Unflushed disk writes survive the power loss", "seen to within 0.10 s"):
        assert said in page, said
    for timer in run_view(kept_run()).timers:
        assert escape(timer.formula) in page
        assert escape(timer.because) in page


def test_a_missed_target_shows_its_reason() -> None:
    run = read_run(BROKEN)
    text = run_page(run, run_view(run))
    assert "The recovery target was missed, or a check failed." in text
    assert "AMQP publish recovers within 5 s: a gap of at least 5.20 s and at most 5.41 s." in text


def test_warnings_show_their_evidence(page: str) -> None:
    run = kept_run()
    slow = Finding(Severity.WARNING, "slower than predicted", "look for a wait", "9 s", "AMQP publish")
    text = run_page(run, run_view(replace(run, result=replace(run.result, findings=(slow,)))))
    assert "<b>AMQP publish: slower than predicted</b>: 9 s. What to do: look for a wait." in text
    assert "The recovery target was met." in text
    assert "slower than predicted" not in page


def test_a_late_gap_is_explained(page: str) -> None:
    run = kept_run()
    late = replace(run.result.rows[0], gap_upper_s=0.5, first_success_s=11.5)
    result = replace(run.result, rows=(late, *run.result.rows[1:]))
    text = run_page(run, run_view(replace(run, result=result)))
    assert f"The longest gap began later than the fault: {late.path} after 11 s." in text
    assert "began later than the fault" not in page


def test_pacemaker_steps_are_shown(page: str) -> None:
    run = fenced_run()
    text = run_page(run, run_view(run))
    assert "What the cluster did meanwhile" in text
    for step in run.result.steps:
        assert f"{step.what} on {step.node} from {step.began_s:.1f} to {step.ended_s:.1f} s" in text
        assert f'data-label="Took">{step.ended_s - step.began_s:.1f} s<' in text
    assert text.count('class="step"') == len(run.result.steps)
    assert "What the cluster did meanwhile" not in page


def test_every_fault_is_on_the_page(page: str) -> None:
    text = " ".join(run_page(run := run_of_all(), run_view(run)).split())
    assert ("This run broke 4 things: power off on ctl2, power off on ctl3, power off on ctl1, "
            "kill haproxy.service on ctl2.") in text
    assert "<li>power off on another node: there is none.</li>" in text
    assert text.count('<th role="rowheader" scope="row">power off</th>') == 3
    assert "With kernels of their own, on one host: ctl1, ctl2, ctl3." in text
    assert "DRBD and a watchdog are not there" not in text
    assert "This run broke one thing once: power off on ctl1." in " ".join(page.split())


def test_unknown_is_said_to_be_unknown() -> None:
    run = kept_run()
    view = replace(run_view(run), verdict=Verdict("x", None, "nobody looked"))
    text = run_page(run, view)
    assert "It is unknown whether the recovery target was met." in text
    assert "The recovery target was met." not in text


def test_recorded_text_is_escaped() -> None:
    run = kept_run()
    evil = '<script>alert("x")</script>'
    view = run_view(run)
    view = replace(view, summary=evil, target=evil, notes=(evil,), nodes=(*view.nodes, evil),
                   verdicts=(*view.verdicts, Verdict(evil, False, evil, (evil,))),
                   paths=(replace(view.paths[0], errors={evil: 1}), *view.paths[1:]))
    assert "<script" not in run_page(run, view)


def test_a_page_stays_small(page: str) -> None:
    assert len(page.encode()) < 200_000


class Asked(BaseHTTPRequestHandler):
    """Notes every request."""

    seen: list[str]

    def do_GET(self) -> None:
        self.seen.append(self.path)
        self.send_error(404)

    do_CONNECT = do_GET   # how a browser asks a proxy for https

    def log_message(self, *_: object) -> None:
        """Not on the screen of the tests."""


@contextmanager
def proxy() -> Iterator[tuple[int, list[str]]]:
    """A proxy that a browser is told to use for everything: whatever it fetches is seen here."""
    handler = type("Handler", (Asked,), {"seen": []})
    server = ThreadingHTTPServer(("127.0.0.1", 0), handler)
    Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield server.server_address[1], handler.seen
    finally:
        server.shutdown()
        server.server_close()


def browse(browser: str, page: Path, home: Path, *options: str) -> tuple[str, str, list[str]]:
    """What it printed, what it complained of, and what it asked the network for."""
    with proxy() as (port, asked):
        done = subprocess.run(
            [browser, *BROWSER, f"--user-data-dir={home}", f"--proxy-server=http://127.0.0.1:{port}",
             "--proxy-bypass-list=<-loopback>", *options, page.as_uri()],
            capture_output=True, text=True, timeout=120, check=True)
    complaints = "\n".join(line for line in done.stderr.splitlines() if ":CONSOLE" in line)
    return done.stdout, complaints, [item for item in asked if not OF_THE_BROWSER.match(item)]


FRAMES = """\
<script>
  onload = () => {
    for (const frame of document.querySelectorAll("iframe")) {
      const built = frame.contentDocument.documentElement, told = document.createElement("pre");
      told.textContent = JSON.stringify([built.scrollWidth, built.clientWidth, built.outerHTML]);
      document.body.append(told);
    }
  };
</script>
"""
"""Below frames: says of each how wide its content is, how wide that is shown, and what was built."""


@pytest.mark.tool("chromium", "chromium")
@pytest.mark.parametrize("width", [390, 1280])
def test_a_browser_renders_every_page_completely(tool: str, tmp_path: Path, width: int) -> None:
    """No complaint on the console, no request, nothing wider than the screen, every row of every table is in
    what it built. In frames of one window: a browser takes longer to start than to show them all."""
    texts = list(pages())
    window = tmp_path / "window.html"
    with window.open("w") as frames:
        for number, (_, text) in enumerate(texts):
            (tmp_path / f"{number}.html").write_text(text, encoding="utf-8")
            frames.write(f'<iframe src="{number}.html"></iframe>')
        frames.write(f"<style>iframe {{ width: {width}px; height: 900px; border: 0 }}</style>{FRAMES}")
    dom, complaints, asked = browse(tool, window, tmp_path / "profile", "--allow-file-access-from-files",
                                    "--dump-dom")
    assert (complaints, asked) == ("", [])
    told = [json.loads(unescape(each)) for each in re.findall("<pre>(.*?)</pre>", dom, re.DOTALL)]
    for (name, text), (content, screen, built) in zip(texts, told, strict=True):
        assert (name, content, screen) == (name, width, width)
        for tag in ("tr", "svg", "h2", "li"):
            assert (name, tag, built.count(f"<{tag}")) == (name, tag, text.count(f"<{tag}"))


@pytest.mark.tool("chromium", "chromium")
def test_the_browser_check_can_fail(tool: str, tmp_path: Path) -> None:
    """The check above can fail: a page that asks for something and has a faulty script is found out."""
    path = tmp_path / "bad.html"
    path.write_text('<script>nothing.at.all()</script><img src="http://192.0.2.1/picture.png">'
                    '<img src="https://192.0.2.2/picture.png">')
    _, complaints, asked = browse(tool, path, tmp_path / "profile", "--dump-dom")
    assert "nothing is not defined" in complaints
    assert sorted(asked) == ["192.0.2.2:443", "http://192.0.2.1/picture.png"]


@pytest.mark.tool("chromium", "chromium")
def test_it_is_printed_on_several_pages(tool: str, tmp_path: Path, page: str) -> None:
    path, printed = tmp_path / "report.html", tmp_path / "report.pdf"
    path.write_text(page, encoding="utf-8")
    browse(tool, path, tmp_path / "profile", f"--print-to-pdf={printed}")
    assert 2 <= len(re.findall(rb"/Type /Page\b", printed.read_bytes())) <= 30


@pytest.mark.tool("chromium", "chromium")
def test_a_picture_of_it_is_not_blank(tool: str, tmp_path: Path, page: str) -> None:
    path, picture = tmp_path / "report.html", tmp_path / "page.png"
    path.write_text(page, encoding="utf-8")
    browse(tool, path, tmp_path / "profile", "--window-size=390,844", f"--screenshot={picture}")
    data = picture.read_bytes()
    width, height = struct.unpack(">II", data[16:24])
    assert height == 844
    assert width >= 390      # chromium makes no window narrower than it likes
    assert len(data) > 20_000   # one colour compresses to next to nothing

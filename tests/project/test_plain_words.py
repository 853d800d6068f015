"""Help texts, docs, identifiers and messages use the field's terms. Private words stay in released names."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import typer

from fournines.cli import app

ROOT = Path(__file__).resolve().parents[2]
PAGES = [*ROOT.glob("*.md"), ROOT / "benchmarks" / "README.md", *(ROOT / "docs").rglob("*.md")]
INSTEAD = {
    "errands?": "synthetic check",
    "seats?": "singleton role",
    "attendants?": "auxiliary daemon",
    "stations?": "MAC address",
    "computers?": "host",
    "processors?": "CPU",
    "promises?": "recovery target",
    "(?:is|are|not) whole|unwell": "healthy, unhealthy",
    "mend(?:s|ed)?": "fix",
    "doors?": "transport",
    "deeds?": "fault injection",
    "deaf": "hung",
    "foreseen": "predicted",
    "seniors?|juniors?": "higher or lower priority",
    "heirs?": "successor",
    "astray": "in a minority",
    "swollen": "memory alarm",
    "witness(?:es)?": "VRRP quorum daemon",
    "in good order": "gracefully",
    "in force": "effective",
    "judgements?|(?<!drill\\s)judges?|judged|judging": "evaluate",
    "guards?": "watchdog, precondition",
    "somebody|nobody|everybody|whoever": "the name of the component",
}
PRIVATE = re.compile(rf"(?<![\w./-])(?:{'|'.join(INSTEAD).replace(' ', ' +')})(?![\w/-]|\.\w)", re.IGNORECASE)
SOURCES = [path for path in (ROOT / "src").rglob("*.py") if path.name != "_aliases.py"]
IN_NAMES = re.compile(rf"\b(?:{'|'.join(INSTEAD)}|blows?|striker|sights?|crowd|books|cables?|plant|proofs?"
                      r"|swallow|whole again|wait whole|left alone|in the way|was lean"
                      r"|wanted|looks?|looked|well|(?:lab|node|bmc) places)\b")
# Installed paths, which nodes and their units know.
INSTALLED = {"errands", "vip_witness", "broker_guard", "cache_guard", "copy_guard", "stack_guard",
             "fence_compute_guard", "guard_patience_s"}
# Values that released versions wrote to run folders, journals and --json, and the name of a stored step.
STORED = ("not whole", "the cluster is whole", "no pooled connection is deaf",
          "never two stations answer for", "the lab's computer had no processor to spare", " in force",
          "SELECT 'nobody', 0;", "not judged", "judged again")


def identifiers(tree):
    return {name for node in ast.walk(tree) for field in ("id", "attr", "name", "arg", "asname")
            if isinstance(name := getattr(node, field, None), str)}


def is_private(name):
    return bool(IN_NAMES.search(" ".join(re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+", name)).lower()))


def messages(tree):
    """Every text of several words: log and error messages, and docstrings."""
    return (node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)
            and isinstance(node.value, str) and " " in node.value and node.value not in STORED)


def private_words(text):
    prose = " ".join(re.sub(r"`[^`\n]+`", "CODE", text).split())
    return [f"{word} (write: {better})" for word in PRIVATE.findall(prose)
            for pattern, better in INSTEAD.items() if re.fullmatch(pattern, word, re.IGNORECASE)]


def help_texts(command, name):
    parameters = (text for each in command.params for text in (each.metavar, getattr(each, "help", "")))
    yield name, "\n".join(filter(None, (command.help, command.short_help, command.epilog, *parameters)))
    for word, inner in getattr(command, "commands", {}).items():
        yield from help_texts(inner, f"{name} {word}")


def test_no_help_text_has_a_private_word():
    texts = dict(help_texts(typer.main.get_command(app), "fournines"))
    assert texts["fournines drill run"]
    assert not {name: found for name, text in texts.items() if (found := private_words(text))}


def test_no_page_has_a_private_word():
    assert not {str(page.relative_to(ROOT)): found for page in PAGES
                if (found := private_words(page.read_text(encoding="utf-8")))}


def test_no_identifier_or_message_has_a_private_word():
    found = {}
    for path in SOURCES:
        tree = ast.parse(path.read_bytes())
        words = [*filter(is_private, {path.stem, *identifiers(tree)} - INSTALLED),
                 *(word for text in messages(tree) if PRIVATE.search(text) for word in private_words(text))]
        if words:
            found[str(path.relative_to(ROOT))] = words
    assert SOURCES
    assert not found


def test_no_comment_in_any_language_has_a_private_word():
    shipped = [path for path in (ROOT / "src" / "fournines").rglob("*")
               if path.is_file() and path.suffix in {"", ".py", ".erl", ".lua", ".sh", ".service", ".conf"}]
    comments = {path: re.findall(r"(?m)(?:^|\s)(?:#|%%|--) (.*)", path.read_text(encoding="utf-8"))
                for path in shipped if path.name != "_aliases.py"}
    assert any(lines for path, lines in comments.items() if path.suffix == ".erl")
    assert not {str(path.relative_to(ROOT)): found for path, lines in comments.items()
                if (found := private_words("\n".join(lines)))}


def test_private_words_are_found_in_identifiers_and_log_messages():
    tree = ast.parse("def f(in_good_order): print(f'{SshDoor.WAS_SWOLLEN} is deaf', recommended)")
    assert {*filter(is_private, identifiers(tree))} == {"in_good_order", "SshDoor", "WAS_SWOLLEN"}
    assert [private_words(text) for text in messages(tree)] == [["deaf (write: hung)"]]


def test_private_words_are_found_in_prose_but_not_in_names():
    assert private_words("Errands fail, and it is\nwhole.") == [
        "Errands (write: synthetic check)", "is whole (write: healthy, unhealthy)"]
    assert not private_words("`seats`, status.seats, fournines-errands.service, errand.fall, recommended")

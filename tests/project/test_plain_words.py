"""Help texts and docs use the field's terms. Private words appear only in public names, as code."""

from __future__ import annotations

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
    "somebody|nobody|everybody|whoever": "the name of the component",
}
PRIVATE = re.compile(rf"(?<![\w./-])(?:{'|'.join(INSTEAD).replace(' ', ' +')})(?![\w/-]|\.\w)", re.IGNORECASE)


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


def test_private_words_are_found_in_prose_but_not_in_names():
    assert private_words("Errands fail, and it is\nwhole.") == [
        "Errands (write: synthetic check)", "is whole (write: healthy, unhealthy)"]
    assert not private_words("`seats`, status.seats, fournines-errands.service, errand.fall, recommended")

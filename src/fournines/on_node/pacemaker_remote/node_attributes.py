"""Pacemaker's private node attributes. Every member sees them, but they are not in the CIB, so a change
starts no transition. A member's attributes go when it leaves."""

from __future__ import annotations

from xml.etree import ElementTree

from fournines.on_node.lib.commands import attempt, run

REFUSED = "fournines-refused-"
"""Followed by a compute's name: the time and the reason of the last refusal to fence it."""


def values(name: str) -> dict[str, str]:
    """By member. Empty if no member has the attribute."""
    said = attempt("attrd_updater", "--query", "--all", f"--name={name}", "--output-as=xml")
    found = () if said.returncode else ElementTree.fromstring(said.stdout).iter("attribute")  # noqa: S314
    return {each.get("host", ""): each.get("value", "") for each in found if each.get("value")}


def update(name: str, value: str) -> None:
    """Set this member's attribute."""
    run("attrd_updater", "--private", f"--name={name}", f"--update={value}")


def numbered(value: str) -> tuple[int, str]:
    """The number with which a value begins, and the rest."""
    number, _, rest = value.partition(" ")
    return int(number), rest


def latest(name: str) -> tuple[int, str]:
    """Of values that begin with a number: the one with the highest, or 0."""
    return max(map(numbered, values(name).values()), default=(0, ""))

"""Checks that must pass before a step may overwrite or hide what is already on a node."""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint import replies
from fournines.blueprint.predicate import Fact, Predicate, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step

# $1: the directory, $2: a file system type, the rest: tests for find(1). findmnt reads only the mount table,
# so a hung mount does not block it.
_FIRST_ENTRY = ('directory=$1 type=$2; shift 2; '
                'findmnt --nocanonicalize --types "$type" --mountpoint "$directory" >/dev/null && exit; '
                '[ ! -e "$directory" ] || exec find "$directory/" -mindepth 1 "$@" -print -quit')


def precondition(name: str, nodes: Iterable[str], holds: Predicate, *, why: str, refusal: str,
                 needs: tuple[str, ...] = ()) -> Step:
    """A step that changes nothing. It fails where ``holds`` is false or unknown, which stops every step that
    needs it."""
    return Step(name, On.EACH, dict.fromkeys(nodes, ()), why, unless=holds, only_if=holds, refusal=refusal,
                needs=needs)


def first_entry(name: str, nodes: Iterable[str], directory: str, *, unless_mounted: str = "none",
                matching: tuple[str, ...] = ()) -> Probe:
    """A probe for the path of any one entry below ``directory``, or the word ``nothing``.

    A file system of type ``unless_mounted`` that is mounted there counts as empty. ``matching`` are tests for
    find(1).
    """
    request = Run(("sh", "-c", _FIRST_ENTRY, "sh", directory, unless_mounted, *matching))
    return Probe(name, dict.fromkeys(nodes, request), lambda reply: replies.stripped(reply) or "nothing")


def no_entry(probe: str) -> Fact:
    """The probe made by ``first_entry`` found nothing."""
    return Fact(probe, "", Test.EQ, "nothing")

"""Expand a keepalived.conf for one node: evaluate conditionals, substitute parameters and unroll repetitions.

These let one file serve all nodes: ``@ctl1 priority 103``, ``priority $PRIORITY``, ``~SEQ(NET, 7)
$INSTANCE``. Like Keepalived, this works line by line before parsing words and braces. Source:
keepalived.conf(5), advanced configuration.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from fournines.formats.document import numbered
from fournines.formats.keepalived import Document, goes_on, read

_NAME = r"[A-Za-z_][A-Za-z0-9_]*"
_CONDITION = re.compile(r"@(\^?)(\S+)(?:[ \t]+(.*))?")
_DEFINITION = re.compile(rf"\$({_NAME})[ \t]*=[ \t]*(.*)")
_USED = re.compile(rf"\$(?:\{{({_NAME})\}}|({_NAME})(?=[\s,)]|$))")
_USED_LAST = re.compile(rf"(.*)\$(?:\{{({_NAME})\}}|({_NAME}))")
_REPEATED = re.compile(r"~(SEQx?|LST)\(([^()]*)\)[ \t]*(.*)")
_GROUP = re.compile(r"\{([^{}]*)\}|([^,{}]+)")
_BEFORE_COMMENT = re.compile(r"""(?:"[^"]*(?:"|$)|\\.|[^\#!"\\])*""")
_DEEPEST, _LONGEST = 10, 1024   # nested parameters; Keepalived's line length
_MOST = 100_000                 # expanded lines; any further ones are ignored


def effective(documents: Sequence[Document], node: str, nodes: Iterable[str]) -> tuple[Document, ...]:
    """The expanded files of a node, in order. Each line keeps the number of its source line.

    Keepalived's config id is the host name, unless ``--config-id`` sets another. So if no conditional names
    one of the ``nodes`` that run Keepalived, conditionals are not evaluated.
    """
    hosts = "|".join(re.escape(_host(each)) for each in nodes)
    named = re.compile(rf"^[ \t]*@\^?(?:{hosts})[ \t]", re.MULTILINE)
    reader = _Reader(_host(node) if any(named.search(document.text) for document in documents) else "")
    return tuple(read(reader.lines(document.text), lambda _: None) for document in documents)


def _host(node: str) -> str:
    return node.partition(".")[0]


class _Reader:
    """The parameters defined so far, as lines. ``name`` is the config id, or empty if it is unknown."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._defined: dict[str, tuple[str, ...]] = {}
        self._unfinished = ""   # the parameter whose definition continues on the next line
        self._left = _MOST

    def lines(self, text: str) -> Iterator[tuple[int, str]]:
        for number, written in numbered(text):
            before = _BEFORE_COMMENT.match(written)
            line = before[0].strip() if before else ""
            if self._unfinished:
                self._defined[self._unfinished] += (line,) if line else ()
            else:
                yield from ((number, each) for each in self._written_out(line, 0))
            if not goes_on(written):
                self._unfinished = ""

    def _written_out(self, line: str, depth: int) -> Iterator[str]:
        """The expansion of one line. It is empty if the line is for another node or defines a parameter."""
        if depth:
            self._left -= 1
        condition = _CONDITION.fullmatch(line) if self._name else None
        if condition is not None:
            if (condition[2] == self._name) == bool(condition[1]):
                return
            line = condition[3] or ""
        if defined := _DEFINITION.fullmatch(line):
            self._defined[defined[1]] = (defined[2],) if defined[2] else ()
            self._unfinished = defined[1]
        elif repeated := _REPEATED.fullmatch(line):
            yield from self._repeated(_values(repeated[1], repeated[2]), repeated[3], depth)
        elif (now := self._replaced(line)) != line and depth < _DEEPEST and len(now) <= _LONGEST:
            yield from self._written_out(now, depth + 1)
        else:
            yield from self._lines_of(now, depth)

    def _repeated(self, values: Iterator[Mapping[str, str]], line: str, depth: int) -> Iterator[str]:
        for each in values:
            if self._left <= 0:
                return
            self._defined.update((name, (value,)) for name, value in each.items())
            yield from self._written_out(line, depth + 1)

    def _replaced(self, line: str) -> str:
        """Substitute single-line parameters. Undefined ones stay."""
        def value(use: re.Match[str]) -> str:
            lines = self._defined.get(use[1] or use[2], (use[0],))
            return "".join(lines) if len(lines) < 2 else use[0]

        for _ in range(_DEEPEST):
            before, line = line, _USED.sub(value, line)
            if line == before or len(line) > _LONGEST:
                break
        return line

    def _lines_of(self, line: str, depth: int) -> Iterator[str]:
        """Expand a multi-line parameter at the end of the line."""
        used = _USED_LAST.fullmatch(line)
        lines = self._defined.get(used[2] or used[3], ()) if used else ()
        if used is None or len(lines) < 2 or depth >= _DEEPEST or self._left <= 0:
            yield line
            return
        for each in (used[1] + lines[0], *lines[1:]):
            yield from self._written_out(each, depth + 1)


def _values(kind: str, arguments: str) -> Iterator[Mapping[str, str]]:
    """The parameter values of each iteration of a repeated line."""
    groups = [[word.strip() for word in (together or alone).split(",")]
              for together, alone in _GROUP.findall(arguments) if (together or alone).strip()]
    if len(groups) < 2:
        return
    if kind == "LST":
        yield from (dict(zip(groups[0], each, strict=False)) for each in groups[1:])
        return
    try:
        *start_and_step, end = (int(number, 0) for (number,) in groups[1:])
        start = start_and_step[0] if start_and_step else (1 if end > 0 else -1)
        step = start_and_step[1] if len(start_and_step) > 1 else (1 if end >= start else -1)
        numbers = range(start, end + (1 if step > 0 else -1), step)
    except ValueError:   # no numbers, or a step of 0: Keepalived refuses the line
        return
    yield from ({groups[0][0]: f"{number:{'x' if kind == 'SEQx' else 'd'}}"} for number in numbers)

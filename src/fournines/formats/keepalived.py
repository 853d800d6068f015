"""keepalived.conf: lines of words, and nested blocks in braces.

A block holds settings (``vrrp_instance``) or values (``virtual_ipaddress``); both are lines here. Most
keywords accept double quotes but no escapes, so a word may contain spaces and comment characters, but no
double quote or backslash. Sources: keepalived.conf(5) and Keepalived's lib/parser.c.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import TypeAlias

from fournines.errors import Unparsable, Unwritable
from fournines.formats.document import Complain, Scalar, notice, numbered, refuse, text_of, writable

FORMAT = "keepalived.conf"


@dataclass(frozen=True, slots=True)
class Line:
    """A keyword and its values, or a value alone."""

    words: tuple[str, ...]
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Block:
    """``words { items }``."""

    words: tuple[str, ...]
    items: tuple[Item, ...] = ()
    line: int = field(default=0, compare=False)


Item: TypeAlias = Line | Block


@dataclass(frozen=True, slots=True)
class Document:
    """A whole configuration, in order. ``text`` is what it was read from."""

    items: tuple[Item, ...] = ()
    text: str = field(default="", compare=False, repr=False)


class Parameter(str):
    """A reference such as ``${NAME}``. It is written as it is, where other words may not contain a $."""

    __slots__ = ()


def block(keyword: str, name: str, items: Iterable[Item | Iterable[Scalar] | str]) -> Block:
    """A block; ``name`` is empty where there is none. An item: a block, a line's words, or a word."""
    return Block((keyword, name) if name else (keyword,), tuple(_item(item) for item in items))


def document(*items: Item) -> Document:
    """A configuration of these blocks."""
    return Document(items)


def _item(item: Item | Iterable[Scalar] | str) -> Item:
    if isinstance(item, Line | Block):
        return item
    return Line((item,) if isinstance(item, str) else tuple(text_of(word) for word in item))


def emit(configuration: Document) -> str:
    """The file's text. Raises Unwritable for a name or value that the format cannot carry."""
    text = notice("!")
    for item in configuration.items:
        text += "\n" + "".join(f"{line}\n" for line in _lines(item, FORMAT, 0))
    return text


_REFUSED = '"\\$'  # quotes, escapes and parameters, which are all read inside quotes too
_BARE = re.compile(r"[^\s'#!{}@~][^\s'#!{}]*")
_LINE_BYTES = 1000  # MAXBUF is 1024, and a longer line is read as two


def _lines(item: Item, where: str, depth: int) -> Iterable[str]:
    if not item.words:
        raise Unwritable(where, "a line has no words")
    here = f"{where}: {item.words[0]}"
    words = "    " * depth + " ".join(_word(word, here) for word in item.words)
    if len(words.encode()) > _LINE_BYTES:
        raise Unwritable(here, f"the line exceeds {_LINE_BYTES} bytes; keepalived would cut it in two")
    if isinstance(item, Line):
        yield words
        return
    yield words + " {"
    for inner in item.items:
        yield from _lines(inner, here, depth + 1)
    yield "    " * depth + "}"


def _word(word: str, where: str) -> str:
    if isinstance(word, Parameter):
        return word
    writable(word, where, refuse=_REFUSED)
    if word in ("{", "}"):
        raise Unwritable(where, "a brace alone opens or closes a block, quoted or not")
    return word if _BARE.fullmatch(word) else f'"{word}"'


_OPEN, _CLOSE = "{", "}"
_DEEPEST = 50
_TOKEN = re.compile(r"""
      (?P<blank>[ \t\r\f\v]+)
    | (?P<comment>[\#!].*)
    | (?P<brace>[{}])
    | (?P<word>(?:"[^"]*"|'[^'"\\{}\#!]*'|\\.|\$\{[^{}"]*\}|[^ \t\r\f\v"\\{}\#!])+)
""", re.VERBOSE)
_QUOTED = re.compile(r"""\"([^"]*)\"|'([^'"\\{}\#!]*)'|\\(["'\\\#!{}\ ])""")


_TEMPLATE = re.compile(r"\s*(?:@\S+\s+)?(?:\$[A-Za-z_]\w*\s*=|~(?:SEQx?|LST)\()", re.ASCII)
_GOES_ON = re.compile(r"(?:[^\\]|\\.)*\\", re.DOTALL)


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse ``text``. Raises Unparsable for unbalanced quotes or braces.

    Parameters (``$NAME``, ``${NAME}``), conditionals (``@node``) and includes stay as words. Multi-line
    definitions and repetitions (``~SEQ``, ``~LST``) mean nothing before expansion, and are left out.
    """
    return replace(read(_plain(numbered(text)), complain), text=text)


def goes_on(line: str) -> bool:
    """Whether the line ends with a continuation backslash."""
    return _GOES_ON.fullmatch(line) is not None


def _plain(lines: Iterable[tuple[int, str]]) -> Iterator[tuple[int, str]]:
    defines = False
    for number, line in lines:
        begins = _TEMPLATE.match(line)
        if not defines and not (begins and ("~" in begins[0] or goes_on(line))):
            yield number, line
        defines = goes_on(line) and (defines or begins is not None)


def read(lines: Iterable[tuple[int, str]], complain: Complain) -> Document:
    """Parse numbered lines."""
    reader = _Reader()
    for number, line in lines:
        try:
            for piece in _pieces(line, number):
                reader.take(piece, number)
        except Unparsable as problem:
            complain(problem)
        reader.end_line(number)
    return reader.document(complain)


class _Reader:
    """The blocks that are open, outermost first: line, words before the brace, items so far."""

    def __init__(self) -> None:
        self._open: list[tuple[int, tuple[str, ...], list[Item]]] = [(0, (), [])]
        self._words: list[str] = []

    def take(self, piece: str, number: int) -> None:
        if piece == _OPEN:
            self._open_block(number)
        elif piece == _CLOSE:
            self.end_line(number)
            if len(self._open) == 1:
                raise Unparsable(FORMAT, number, "a } closes no block")
            self._close_block()
        else:
            self._words.append(piece[1:])

    def end_line(self, number: int) -> None:
        if self._words:
            self._open[-1][2].append(Line(tuple(self._words), number))
            self._words = []

    def document(self, complain: Complain) -> Document:
        if len(self._open) > 1:
            complain(Unparsable(FORMAT, self._open[-1][0], "the block that begins here is not closed"))
        while len(self._open) > 1:
            self._close_block()
        return Document(tuple(self._open[0][2]))

    def _open_block(self, number: int) -> None:
        if len(self._open) >= _DEEPEST:
            raise Unparsable(FORMAT, number, f"blocks are nested deeper than {_DEEPEST}")
        self._open.append((*self._head(number), []))

    def _head(self, number: int) -> tuple[int, tuple[str, ...]]:
        """The line and words before a brace. They may be on the previous line."""
        if self._words:
            words, self._words = tuple(self._words), []
            return number, words
        items = self._open[-1][2]
        if items and isinstance(items[-1], Line):
            last = items.pop()
            return last.line, last.words
        raise Unparsable(FORMAT, number, "a block has no keyword before its {")

    def _close_block(self) -> None:
        number, words, items = self._open.pop()
        self._open[-1][2].append(Block(words, tuple(items), number))


def _pieces(line: str, number: int) -> Iterable[str]:
    """Split into braces and words. Words get a prefix, because a quoted brace is a word."""
    position = 0
    while position < len(line):
        match = _TOKEN.match(line, position)
        if match is None:
            raise Unparsable(FORMAT, number, "a quote is not closed, or a backslash ends the line")
        position = match.end()
        if match.lastgroup == "brace":
            yield match[0]
        elif match.lastgroup == "word":
            yield "w" + _unquoted(match[0])


def _unquoted(word: str) -> str:
    """Remove quotes, and backslashes before special characters."""
    return _QUOTED.sub(lambda match: match[match.lastindex or 0], word)

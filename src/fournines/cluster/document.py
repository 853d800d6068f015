"""Parse YAML into plain data, and record the line and column of every key and value.

Every YAML input is read here, so that all have the same limits and messages. Only syntax errors are reported,
and no message quotes a value, which may be a secret. The dialect is YAML 1.2 with the merge keys of YAML 1.1.
"""

from __future__ import annotations

import re
import unicodedata
import warnings
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import TypeAlias

from ruamel.yaml import YAML
from ruamel.yaml.composer import Composer
from ruamel.yaml.error import MarkedYAMLError, StringMark
from ruamel.yaml.nodes import MappingNode, Node, ScalarNode, SequenceNode
from ruamel.yaml.reader import Reader, ReaderError

from fournines.cluster.notation import shown
from fournines.findings import Finding, Place, Severity
from fournines.limits import YAML_BYTES, YAML_CHARACTERS, YAML_DEPTH, YAML_VALUES, too_large

Data: TypeAlias = "dict[str, Data] | list[Data] | str | int | float | bool | None"
Path: TypeAlias = tuple[str | int, ...]
Position: TypeAlias = tuple[int, int]

_TAG = "tag:yaml.org,2002:"
_UNPRINTABLE = re.compile("[\x00-\x08\x0b-\x1f\x7f\ud800-\udfff]")
# Valid YAML before a comment or a line's end, but ruamel's scanner refuses it. Quoted text stays as it is.
_TRAILING_TABS = re.compile(r"(?m)(?<![ \t])[ \t]++(?=#[^\"'\n]*$|\r?$)")
_FENCE = re.compile(r" {0,3}(```|~~~)[\w ]*")
_QUOTED_OR_COMMENT = re.compile(r"\"[^\"]*\"|'[^']*'|(?<!\S)#.*")
_ODD = "\u00a0\u2000-\u200d\u202f\u205f\u2060\u3000\ufeff"
_ODD_SPACE = re.compile(rf"(?:^|[-:,\[{{]) *([{_ODD}])|([{_ODD}]) *(?:[:,\]}}#]|$)")   # next to YAML's syntax
_TEXT_TAGS = frozenset({f"{_TAG}str", f"{_TAG}timestamp", f"{_TAG}value", f"{_TAG}binary"})
_TOO_MANY = f"the file has too many values, with its aliases expanded (the limit is {YAML_VALUES:,})"


@dataclass(frozen=True, slots=True)
class Problem:
    """A mistake in a YAML file."""

    path: Path
    """Keys and list indices from the top of the file."""
    what: str
    """What is wrong."""
    instead: str
    """The remedy."""
    at_key: bool = False
    """Point at the key instead of its value."""
    meant: str = ""
    """The known name that a misspelt one probably stands for."""
    position: Position | None = None
    """Line and column, if ``path`` cannot give them."""


@dataclass(frozen=True, slots=True)
class Document:
    """The data, its syntax problems, and the 1-based positions of values and keys by path."""

    data: Data
    problems: tuple[Problem, ...] = ()
    values: Mapping[Path, Position] = field(default_factory=dict)
    keys: Mapping[Path, Position] = field(default_factory=dict)
    pasted: tuple[Problem, ...] = ()
    """Traces of copying from a web page. They are valid YAML, but the likely cause if the data is wrong."""
    written: Mapping[Path, str] = field(default_factory=dict)
    """Each scalar as it is written, in the order of the file."""
    tagged: frozenset[Path] = frozenset()
    """The values that have another program's tag, such as ``!vault``. Their data is None."""

    def position(self, problem: Problem) -> Position:
        """The problem's position. For a missing setting, that of the nearest enclosing value."""
        if problem.position is not None:
            return problem.position
        if problem.at_key and problem.path in self.keys:
            return self.keys[problem.path]
        for length in range(len(problem.path), -1, -1):
            if problem.path[:length] in self.values:
                return self.values[problem.path[:length]]
        return (1, 1)

    def finding(self, problem: Problem, file: object) -> Finding:
        """The problem at its place in the file."""
        return Finding(Severity.ERROR, problem.what, problem.instead,
                       where=Place(str(file), *self.position(problem)))


def read_document(content: bytes, *, foreign: bool = False) -> Document:
    """Parse ``content``. Never raises: if there is no data, ``problems`` says why.

    A ``foreign`` file is another program's. It may be empty, repeat a key (the last one wins), and have tags
    and escaped control characters."""
    if len(content) > YAML_BYTES:
        return _unreadable(too_large(YAML_BYTES), "check that it is the right file")
    text = _text(content)
    if isinstance(text, Problem):
        return Document(None, (text,))
    root = _composed(_TRAILING_TABS.sub(lambda found: found[0].replace("\t", " "), text))
    pasted = tuple(_pasted(text))
    if isinstance(root, Problem):
        return Document(None, pasted or (root,))
    if root is None:
        return Document(None) if foreign else _unreadable(
            "the file is empty", "write its settings, or begin with a copy of an example")
    return replace(_Reading(foreign).document(root), pasted=pasted)


def setting_name(path: Path) -> str:
    """A path as in ``nodes[0].config``."""
    return "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in path).removeprefix(".")


def _pasted(text: str) -> Iterator[Problem]:
    """Markdown code fences, and characters that look like a space or like nothing."""
    for number, line in enumerate(text.split("\n"), 1):
        bare = _QUOTED_OR_COMMENT.sub(lambda found: "x" * len(found[0]), line.removesuffix("\r"))
        if _FENCE.fullmatch(bare):
            yield Problem((), "this is a Markdown code fence", "remove the line", position=(number, 1))
        elif found := _ODD_SPACE.search(bare):
            column = found.start(1 if found[1] else 2)
            name = unicodedata.name(bare[column]).lower()
            yield Problem((), f"YAML does not take the {name} (U+{ord(bare[column]):04X}) for a space",
                          "remove it, or replace it with an ordinary space", position=(number, column + 1))


def _unreadable(what: str, instead: str) -> Document:
    return Document(None, (Problem((), what, instead),))


class _Decoder(Reader):
    """The library's own decoding of UTF-8 and UTF-16."""

    def check_printable(self, data: object) -> None:
        """Left to the parser, when there is text in which to count lines."""


def _text(content: bytes) -> str | Problem:
    try:
        text: str = _Decoder(content).buffer[:-1].removeprefix("\ufeff")   # it appends a NUL
    except ReaderError as error:
        before = content[:error.position]
        position = (before.count(b"\n") + 1, len(before) - before.rfind(b"\n"))
        return Problem((), f"this is not valid {error.encoding[:6].upper()} text", "save the file as UTF-8",
                       position=position)
    return Problem((), "this is a binary file", "give the path of a YAML text file") if "\0" in text else text


class _PastLimit(Exception):
    def __init__(self, what: str, instead: str, position: Position) -> None:
        super().__init__(what)
        self.problem = Problem((), what, instead, position=position)


class _LimitedComposer(Composer):
    """Stops long before Python's recursion limit is reached, and without parsing the rest of the file."""

    _depth = _values = 0

    def compose_node(self, parent: Node | None, index: object) -> Node | None:
        self._depth += 1
        self._values += index is not None   # a key has no index
        if self._depth > YAML_DEPTH:
            raise _PastLimit(f"the file is nested too deeply (the limit is {YAML_DEPTH} levels)",
                             "look for brackets that are not closed", self._next_position())
        if self._values > YAML_VALUES:
            raise _PastLimit(_TOO_MANY, "check that it is the right file", self._next_position())
        try:
            node: Node | None = super().compose_node(parent, index)
            return node
        finally:
            self._depth -= 1

    def _next_position(self) -> Position:
        return _mark_position(self.parser.peek_event().start_mark)


def _composed(text: str) -> Node | Problem | None:
    """The YAML node tree, or None for an empty document."""
    yaml = YAML(typ="safe", pure=True)
    yaml.Composer = _LimitedComposer
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")   # about anchors and numbers, which are checked here
            node: Node | None = yaml.compose(text)
            return node
    except MarkedYAMLError as error:
        return _yaml_problem(error)
    except ReaderError as error:
        before = text[:error.position]
        position = (before.count("\n") + 1, len(before) - before.rfind("\n"))
        return Problem((), "there is a control character", "remove it", position=position)
    except _PastLimit as error:
        return error.problem
    except Exception as error:   # the scanner leaks KeyError, ValueError and others on odd input
        return Problem((), f"this is not YAML ({type(error).__name__} while reading it)",
                       "compare it with an example")


def _yaml_problem(error: MarkedYAMLError) -> Problem:
    mark = error.problem_mark or error.context_mark
    position = _mark_position(mark) if mark else (1, 1)
    said = " ".join(part for part in (error.problem, error.context) if part)
    wording = {
        r"'\\t'|tab": ("there is a tab", "indent with spaces"),
        r"single document": ("a second document begins", "keep one in a file: remove the --- line"),
        r"mapping values are not allowed": ("there is an unexpected colon",
                                            "check the indentation, and put text with a colon in quotes"),
        r"character '[@`%]'": ("the text begins with a character that YAML reserves", "put it in quotes"),
        r"undefined alias": ("the alias has no anchor", "define it with & before, or write the value out"),
        r"expected ',' or '[]}]'|flow": ("a bracket is not closed, or a comma is missing",
                                         "close it, and put a comma between the settings in it"),
        r"quoted scalar": ("a quote is not closed, or has an escape that YAML does not know",
                           "close it with the quote it began with; use single quotes around backslashes"),
        r"could not find expected ':'": ("a setting has no colon", "write NAME: VALUE"),
        r"block collection|block mapping|block end|indent": ("the indentation does not fit the lines above",
                                                "begin the settings of one group in the same column"),
    }
    for pattern, (what, instead) in wording.items():
        if re.search(pattern, said):
            return Problem((), what, instead, position=position)
    return Problem((), f"this is not YAML ({error.context or 'it cannot be read'})",
                   "check quotes, brackets and indentation here and just before", position=position)


class _Reading:
    """One walk over the node tree. Aliases are followed, up to limits on what they expand to."""

    def __init__(self, foreign: bool) -> None:
        self.foreign = foreign
        self.problems: list[Problem] = []
        self.values: dict[Path, Position] = {}
        self.keys: dict[Path, Position] = {}
        self.written: dict[Path, str] = {}
        self.tagged: set[Path] = set()
        self.passed = 0   # entries that are merged or repeated, and so may never become values
        self.characters = 0

    def document(self, root: Node) -> Document:
        try:
            data = self._data(root, ())
        except _PastLimit as error:
            return Document(None, (error.problem,))
        return Document(data, tuple(self.problems), self.values, self.keys, written=self.written,
                        tagged=frozenset(self.tagged))

    def _wrong(self, node: Node, what: str, instead: str, path: Path = ()) -> None:
        self.problems.append(Problem(path, what, instead, position=_start(node)))

    def _check_limits(self, node: Node, depth: int) -> None:
        if depth > YAML_DEPTH:
            what = f"the file has too many values: its aliases nest more than {YAML_DEPTH} levels deep"
        elif max(len(self.values), self.passed) > YAML_VALUES:
            what = _TOO_MANY
        elif self.characters > YAML_CHARACTERS:
            what = f"the file has more than {YAML_CHARACTERS:,} characters, with its aliases expanded"
        else:
            return
        raise _PastLimit(what, "write the values out instead of aliases of aliases", _start(node))

    def _data(self, node: Node, path: Path) -> Data:
        self.values[path] = _start(node)
        self._check_limits(node, len(path))
        if self.foreign and not str(node.tag).startswith(_TAG):
            self.tagged.add(path)
            return None
        if isinstance(node, MappingNode):
            return self._mapping(node, path)
        if isinstance(node, SequenceNode):
            return [self._data(item, (*path, index)) for index, item in enumerate(node.value)]
        return self._scalar(node, path)

    def _mapping(self, node: MappingNode, path: Path) -> Data:
        found: dict[str, Data] = {}
        for key, (key_node, value_node) in self._entries(node, 0).items():
            self.keys[(*path, key)] = _start(key_node)
            self.characters += len(key)
            found[key] = self._data(value_node, (*path, key))
        return found

    def _entries(self, node: MappingNode, depth: int) -> dict[str, tuple[Node, Node]]:
        """Key and value by name. A mapping's own keys win over merged ones, and earlier merges over later."""
        entries: dict[str, tuple[Node, Node]] = {}
        sources: list[Node] = []
        for key_node, value_node in node.value:
            if not isinstance(key_node, ScalarNode):
                self.passed += 1
                self._wrong(key_node, "a list or a group of settings cannot be a name", "write NAME: VALUE")
            elif key_node.tag == f"{_TAG}merge":
                merged = value_node.value if isinstance(value_node, SequenceNode) else [value_node]
                self.passed += len(merged) or 1
                sources += merged
            elif key_node.value in entries and not self.foreign:
                self.passed += 1
                line = _start(entries[key_node.value][0])[0]
                self._wrong(key_node, f"{shown(key_node.value)} is written twice, first on line {line}",
                            "remove one of them")
            else:
                self.passed += key_node.value in entries
                entries[key_node.value] = (key_node, value_node)
            self._check_limits(key_node, depth)
        for source in sources:
            if isinstance(source, MappingNode):
                self.passed += len(source.value)
                self._check_limits(source, depth + 1)
                for key, entry in self._entries(source, depth + 1).items():
                    entries.setdefault(key, entry)
            else:
                self._wrong(source, '"<<" can merge only a group of settings',
                            "write <<: *NAME, where &NAME marks such a group")
        return entries

    def _scalar(self, node: Node, path: Path) -> Data:
        text: str = node.value
        tag = str(node.tag)
        self.written[path] = text
        self.characters += len(text)
        if not self.foreign and _UNPRINTABLE.search(text):
            self._wrong(node, "the text contains a control character", "remove it", path)
            return None
        if tag in _TEXT_TAGS:
            return text
        if tag == f"{_TAG}null":
            return None
        if tag == f"{_TAG}bool":
            return text.lower() == "true"
        if tag in (f"{_TAG}int", f"{_TAG}float"):
            return text if _is_service_option(path) else _number(text)
        self._wrong(node, "the value begins with !, which YAML takes for a tag",
                    "remove the tag, or put the text in quotes", path)
        return None


def _is_service_option(path: Path) -> bool:
    """These reach a service as they are written, so that version 6.10 does not become 6.1."""
    return path[:1] == ("config",) or (path[:1] in (("nodes",), ("groups",)) and path[2:3] == ("config",))


def _number(text: str) -> Data:
    """Parse a decimal number. Other YAML numbers (0x10, .inf, outlet 07) stay text."""
    if re.fullmatch(r"-?(0|[1-9][0-9]{0,14})", text):
        return int(text)
    if re.fullmatch(r"[-+]?[0-9]{1,15}\.[0-9]{1,15}", text):
        return float(text)
    return text


def _start(node: Node) -> Position:
    return _mark_position(node.start_mark)


def _mark_position(mark: StringMark) -> Position:
    return (mark.line + 1, mark.column + 1)

"""Parse YAML into plain data, and record the line and column of every key and value.

Only syntax errors are reported here. The dialect is YAML 1.2 with the merge keys of YAML 1.1.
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
from ruamel.yaml.reader import ReaderError

from fournines.cluster.notation import shown

Data: TypeAlias = "dict[str, Data] | list[Data] | str | int | float | bool | None"
Path: TypeAlias = tuple[str | int, ...]
Position: TypeAlias = tuple[int, int]

MOST_BYTES = 1024 * 1024   # several thousand nodes
MOST_VALUES = 100_000
MOST_DEPTH = 20
_TAG = "tag:yaml.org,2002:"
_UNPRINTABLE = re.compile("[\x00-\x08\x0b-\x1f\x7f\ud800-\udfff]")
# Valid YAML before a comment or a line's end, but ruamel's scanner refuses it. Quoted text stays as it is.
_TRAILING_TABS = re.compile(r"(?m)(?<![ \t])[ \t]++(?=#[^\"'\n]*$|\r?$)")
_FENCE = re.compile(r" {0,3}(```|~~~)[\w ]*")
_QUOTED_OR_COMMENT = re.compile(r"\"[^\"]*\"|'[^']*'|(?<!\S)#.*")
_ODD = "\u00a0\u2000-\u200d\u202f\u205f\u2060\u3000\ufeff"
_ODD_SPACE = re.compile(rf"(?:^|[-:,\[{{]) *([{_ODD}])|([{_ODD}]) *(?:[:,\]}}#]|$)")   # next to YAML's syntax
_TEXT_TAGS = frozenset({f"{_TAG}str", f"{_TAG}timestamp", f"{_TAG}value", f"{_TAG}binary"})


@dataclass(frozen=True, slots=True)
class Problem:
    """A mistake in a cluster file."""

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


def read_document(content: bytes) -> Document:
    """Parse ``content``. Never raises: if there is no data, ``problems`` says why."""
    if len(content) > MOST_BYTES:
        return _unreadable("the file is too large for a cluster file", "keep it under 1 MiB")
    text = _text(content)
    if isinstance(text, Problem):
        return Document(None, (text,))
    root = _composed(_TRAILING_TABS.sub(lambda found: found[0].replace("\t", " "), text))
    pasted = tuple(_pasted(text))
    if isinstance(root, Problem):
        return Document(None, pasted or (root,))
    if root is None:
        return _unreadable("the file is empty", "write a cluster file, or begin with a copy of an example")
    return replace(_Reading().document(root), pasted=pasted)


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


def _text(content: bytes) -> str | Problem:
    if content.startswith((b"\xff\xfe", b"\xfe\xff")):
        try:
            content = content.decode("utf-16").encode()
        except UnicodeDecodeError:
            return Problem((), "this is not valid UTF-16 text", "save the file as UTF-8")
    if b"\0" in content:
        return Problem((), "this is a binary file", "give the path of a YAML text file")
    try:
        return content.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        before = content[:error.start]
        position = (before.count(b"\n") + 1, len(before) - (before.rfind(b"\n") + 1) + 1)
        return Problem((), "this is not UTF-8 text", "save the file as UTF-8", position=position)


class _TooDeep(Exception):
    def __init__(self, position: Position) -> None:
        super().__init__(position)
        self.position = position


class _ShallowComposer(Composer):
    """Refuses deep nesting long before Python's recursion limit is reached."""

    _depth = 0

    def compose_node(self, parent: Node | None, index: object) -> Node | None:
        self._depth += 1
        if self._depth > MOST_DEPTH:
            raise _TooDeep(_mark_position(self.parser.peek_event().start_mark))
        try:
            node: Node | None = super().compose_node(parent, index)
            return node
        finally:
            self._depth -= 1


def _composed(text: str) -> Node | Problem | None:
    """The YAML node tree, or None for an empty document."""
    yaml = YAML(typ="safe", pure=True)
    yaml.Composer = _ShallowComposer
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
    except _TooDeep as error:
        return Problem((), "the file is nested too deeply", "look for brackets that are not closed",
                       position=error.position)
    except Exception as error:   # the scanner leaks KeyError, ValueError and others on odd input
        return Problem((), f"this is not YAML ({type(error).__name__} while reading it)",
                       "compare it with an example")


def _yaml_problem(error: MarkedYAMLError) -> Problem:
    mark = error.problem_mark or error.context_mark
    position = _mark_position(mark) if mark else (1, 1)
    said = " ".join(part for part in (error.problem, error.context) if part)
    wording = {
        r"'\\t'|tab": ("there is a tab", "indent with spaces"),
        r"single document": ("a second document begins", "keep one cluster in a file: remove the --- line"),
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
    return Problem((), f"this is not YAML ({said or 'it cannot be read'})",
                   "check quotes, brackets and indentation here and just before", position=position)


class _Reading:
    """One walk over the node tree. Aliases are followed, up to a limit on the total number of values."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []
        self.values: dict[Path, Position] = {}
        self.keys: dict[Path, Position] = {}
        self.merged = 0
        self.full = False

    def document(self, root: Node) -> Document:
        data = self._data(root, ())
        if self.full:
            return Document(None, tuple(self.problems[-1:]))
        return Document(data, tuple(self.problems), self.values, self.keys)

    def _wrong(self, node: Node, what: str, instead: str, path: Path = ()) -> None:
        self.problems.append(Problem(path, what, instead, position=_start(node)))

    def _give_up(self, node: Node) -> None:
        self._wrong(node, "the file has too many values, or aliases that nest without end",
                    "write the values out instead of aliases of aliases")
        self.full = True

    def _data(self, node: Node, path: Path) -> Data:
        self.values[path] = _start(node)
        if self.full:
            return None
        if len(path) > MOST_DEPTH or len(self.values) > MOST_VALUES:
            self._give_up(node)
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
            found[key] = self._data(value_node, (*path, key))
        return found

    def _entries(self, node: MappingNode, depth: int) -> dict[str, tuple[Node, Node]]:
        """Key and value by name. A mapping's own keys win over merged ones, and earlier merges over later."""
        entries: dict[str, tuple[Node, Node]] = {}
        sources: list[Node] = []
        for key_node, value_node in node.value:
            if not isinstance(key_node, ScalarNode):
                self._wrong(key_node, "a list or a group of settings cannot be a name", "write NAME: VALUE")
            elif key_node.tag == f"{_TAG}merge":
                sources += value_node.value if isinstance(value_node, SequenceNode) else [value_node]
            elif key_node.value in entries:
                line = _start(entries[key_node.value][0])[0]
                self._wrong(key_node, f"{shown(key_node.value)} is written twice, first on line {line}",
                            "remove one of them")
            else:
                entries[key_node.value] = (key_node, value_node)
        for source in sources:
            if self.full:
                break
            self.merged += 1 + len(source.value)
            if depth >= MOST_DEPTH or self.merged > MOST_VALUES:
                self._give_up(source)
            elif isinstance(source, MappingNode):
                for key, entry in self._entries(source, depth + 1).items():
                    entries.setdefault(key, entry)
            else:
                self._wrong(source, '"<<" can merge only a group of settings',
                            "write <<: *NAME, where &NAME marks such a group")
        return entries

    def _scalar(self, node: Node, path: Path) -> Data:
        text: str = node.value
        tag = str(node.tag)
        if _UNPRINTABLE.search(text):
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
        self._wrong(node, f"the tag {tag.replace(_TAG, '!!')} is not used in cluster files", "remove it",
                    path)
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

"""The description of each setting of a layer, from the docstrings of its dataclass.

A setting is described by the docstring below its field, or by a part of the class's docstring: the sentences
from ``name:`` to the next such label, or else those that mention it in double backquotes.
"""

from __future__ import annotations

import ast
import inspect
import re
import textwrap
from dataclasses import fields
from itertools import pairwise
from typing import Any

_SENTENCE_END = re.compile(r"(?<=\.) (?=\S)")
_LABEL = re.compile(r"(?:``)?(\w+)(?:``)?: (.*)")


def described(spec: Any) -> tuple[str, dict[str, str]]:
    """What the docstring says about the class as a whole, and about each field that it describes."""
    names = [field.name for field in fields(spec)]
    summary, *paragraphs = (" ".join(text.split()) for text in (inspect.getdoc(spec) or "").split("\n\n"))
    general = [summary]
    by_name: dict[str, list[str]] = {}
    for paragraph in paragraphs:
        subjects: list[str] = []
        for sentence in _SENTENCE_END.split(paragraph):
            label, text = _LABEL.fullmatch(sentence), sentence
            mentioned = [name for name in names if f"``{name}``" in sentence]
            if label and label[1] in names:
                subjects, text = [label[1]], _capitalized(label[2])
            elif mentioned:
                subjects = mentioned
            for name in subjects:
                by_name.setdefault(name, []).append(text)
            if not subjects:
                general.append(text)
    texts = {name: " ".join(sentences) for name, sentences in by_name.items()}
    if len(texts) < len(names):   # reading the source is slow
        texts |= _below_fields(spec)
    return _markdown(" ".join(general)), {name: _markdown(text) for name, text in texts.items()}


def _capitalized(text: str) -> str:
    """Other words at the start may be values, such as ``kvm`` or ``active-active``."""
    is_prose = re.match(r"(an?|the|for|how|where|what|whether|its) ", text)
    return text[0].upper() + text[1:] if is_prose else text


def _markdown(text: str) -> str:
    return " ".join(text.replace("``", "`").split())


def _below_fields(spec: type) -> dict[str, str]:
    try:
        (definition,) = ast.parse(textwrap.dedent(inspect.getsource(spec))).body
    except (OSError, TypeError):   # it has no source file
        return {}
    assert isinstance(definition, ast.ClassDef)
    texts = {}
    for statement, following in pairwise(definition.body):
        match statement, following:
            case ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(text))):
                texts[name] = text
    return texts

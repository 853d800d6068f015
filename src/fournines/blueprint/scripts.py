"""The files of ``fournines.on_node`` as a node gets them, to be installed or only run.

A Python program is one file that includes the modules that it imports. So it is replaced in one step, needs
nothing else on the node, and changes only when code that it uses changes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path, PurePosixPath

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import NODE_PYTHON, Request, Run, WriteFile

FOLDER = Path(__file__).parents[1] / "on_node"
_PACKAGE = "fournines.on_node"
_SENT, LAUNCHERS = "/run/fournines-scripts", "/usr/lib/fournines/bin"
# Parsing the programs would add 0.2 s to every command. A test compares the result with the parser's.
_IMPORT = re.compile(rf"^ *from ({re.escape(_PACKAGE)}[\w.]*) import (\([^)]*\)|[^#\n]*)", re.MULTILINE)
_QUOTES = "'''"


@cache
def source(folder: str, name: str) -> str:
    """The text of a file of ``fournines.on_node``, with the modules that it imports from there."""
    text = (FOLDER / folder / name).read_text(encoding="utf-8")
    if not _IMPORT.search(text):
        return text
    modules, waiting = {"__main__": text}, [text]
    while waiting:
        for module, path in _imported_by(waiting.pop()):
            if module not in modules:
                modules[module] = path.read_text(encoding="utf-8")
                waiting.append(modules[module])
    shebang = text[:text.index("\n") + 1] if text.startswith("#!") else ""
    entries = "".join(f'"{module}": r{_QUOTES}{code}{_QUOTES},\n\n' for module, code in modules.items())
    return f"{shebang}# {folder}/{name}\n{source('', 'bootstrap.py')}\n\nstart({{\n{entries}}})\n"


def _imported_by(text: str) -> Iterator[tuple[str, Path]]:
    """A package counts only if a name that is not one of its modules is imported from it."""
    for parent, names in _IMPORT.findall(text):
        place = FOLDER.joinpath(*parent.split(".")[2:])
        if not place.is_dir():
            yield parent, place.with_suffix(".py")
            continue
        for name in re.findall(r"(?:^|[(,])\s*(\w+)", names):
            module = place / f"{name}.py"
            yield (f"{parent}.{name}", module) if module.exists() else (parent, place / "__init__.py")


def script(folder: str, path: str, mode: int = 0o755) -> NodeFile:
    """A file to install. It has the same name on the node as in the folder."""
    return NodeFile(path, source(folder, PurePosixPath(path).name).encode(), mode)


def launcher(folder: str, program: str) -> NodeFile:
    """A script that patches and runs a program of OpenStack, which is given by its path. It has the
    program's name and interpreter, because oslo and the journal name a process after its file."""
    stock = PurePosixPath(program)
    text = source(folder, f"{stock.name.replace('-', '_')}.py")
    return NodeFile(f"{LAUNCHERS}/{stock.name}", f"#!{stock.with_name('python')}\n{text}".encode(), 0o755)


def run_once(folder: str, name: str, *arguments: str, python: tuple[str, ...] = NODE_PYTHON, stdin: str = "",
             user: str = "", timeout_s: float = 120.0) -> tuple[Request, ...]:
    """Send a script that is rarely needed, and run it. It is not installed, and is gone after a reboot."""
    sent = script(folder, f"{_SENT}/{name}")
    return (WriteFile(sent.path, sent.content),
            Run((*python, sent.path, *arguments), stdin=stdin, user=user, timeout_s=timeout_s))

"""The terminal while ``drill observe`` runs: a live table, and the keyboard for marks."""

from __future__ import annotations

import codecs
import os
import select
import sys
import termios
import threading
import time
import tty
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass

from rich.live import Live
from rich.text import Text

from fournines.console import screen
from fournines.drills.observe.live import LiveState
from fournines.drills.views.live_view import live_view

POLL_S = 0.2
LONGEST_LABEL = 200
_BACKSPACE, _ESCAPE = "\x7f\b", "\x1b"


@dataclass(frozen=True, slots=True)
class Watching:
    """Where a run's state and messages go."""

    live: LiveState
    tell: Callable[[str], None]
    has_table: bool
    """Whether other output must go through ``tell``, so that it appears above the table."""


class _Keyboard:
    """Collects a label, and sets the mark at Enter."""

    def __init__(self, on_label: Callable[[str], None]) -> None:
        self.typed = ""
        self._on_label, self._stop = on_label, threading.Event()

    @contextmanager
    def listening(self) -> Iterator[None]:
        """Keys are not echoed meanwhile, because the table shows them. Ctrl-C works as always."""
        descriptor = sys.stdin.fileno()
        before = termios.tcgetattr(descriptor)
        tty.setcbreak(descriptor)
        thread = threading.Thread(target=self._read, args=(descriptor,), daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._stop.set()
            thread.join()
            with suppress(termios.error):   # the terminal has closed
                termios.tcsetattr(descriptor, termios.TCSAFLUSH, before)

    def _read(self, descriptor: int) -> None:
        decoder = codecs.getincrementaldecoder("utf-8")("ignore")
        with suppress(OSError):
            while not self._stop.is_set():
                if select.select([descriptor], [], [], POLL_S)[0]:
                    if not (data := os.read(descriptor, 1024)):
                        return
                    for key in decoder.decode(data).partition(_ESCAPE)[0]:   # not the arrow keys' codes
                        self._press(key)

    def _press(self, key: str) -> None:
        if key in "\r\n":
            label, self.typed = self.typed, ""
            self._on_label(label)
        elif key in _BACKSPACE:
            self.typed = self.typed[:-1]
        elif key.isprintable():
            self.typed = (self.typed + key)[:LONGEST_LABEL]


@contextmanager
def watching() -> Iterator[Watching]:
    """Without a terminal, there is a line for each change instead of the table, and no marks."""
    console = screen(stderr=True)

    def tell(message: str) -> None:
        with suppress(OSError):   # the run must clean up even if the terminal has closed
            console.print(Text.from_ansi(message), soft_wrap=True)

    def tell_change(sentence: str) -> None:
        tell(f"{time.strftime('%H:%M:%S')} {sentence}")

    live = LiveState(tell_change)
    if not sys.stderr.isatty() or console.is_dumb_terminal:
        yield Watching(live, tell, has_table=False)
        return
    keyboard = _Keyboard(lambda label: tell_change(f"marked: {live.mark(label).label}"))
    with ExitStack() as stack:
        if has_keyboard := _owns_the_keyboard():
            stack.enter_context(keyboard.listening())
        stack.enter_context(Live(
            console=console, transient=True, refresh_per_second=4, redirect_stdout=False,
            get_renderable=lambda: live_view(live, keyboard.typed if has_keyboard else None)))
        yield Watching(live, tell, has_table=True)


def _owns_the_keyboard() -> bool:
    """A job in the background would be stopped if it read the terminal."""
    try:
        return os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp()
    except OSError:
        return False

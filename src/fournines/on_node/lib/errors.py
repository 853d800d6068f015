"""The errors that a program on a node expects, and how it ends with one."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager


class Refused(Exception):
    """The work is unsafe, does not apply or has failed. The text is for the operator, and has no secret."""


@contextmanager
def reported() -> Iterator[None]:
    """End the program with the text of an expected error, and the exit status 1."""
    try:
        yield
    except (Refused, OSError) as error:
        sys.exit(str(error))

"""The exceptions for expected problems. The command line prints each as a message and a hint.

    FourninesError                     exit 1, message and hint
    ├── ClusterFileError               the cluster file is invalid; has every finding
    │   └── SuiteFileError             the same for a drill suite file
    ├── Unwritable (and ValueError)    a configuration format cannot represent a value
    ├── Unparsable (and ValueError)    text is not in the expected format; has the line
    ├── Refused                        acting would be unsafe
    │   ├── PlanStale                  something that a saved plan relied on has changed
    │   └── Interrupted                the run was stopped by a signal
    ├── NodeError                      a problem on one node
    │   ├── Unreachable                the connection failed or broke
    │   └── RequestFailed              the node answered that a request failed
    ├── GateTimeout                    a condition did not become true in time
    ├── CommandFailed                  a local process failed
    ├── SecretsError                   the secret store cannot be opened, read or written
    ├── LabError                       a lab node or link could not be created, changed or removed
    │   └── LabUnavailable             this host cannot run a lab
    └── DrillError                     a drill ended without a verdict

Findings (``findings.py``) are returned, not raised.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar

from fournines.findings import Finding


class FourninesError(Exception):
    """An expected problem. ``hint`` says what to do about it."""

    exit_code: ClassVar[int] = 1

    def __init__(self, message: str, *, hint: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.hint = hint

    def message_for(self, node: str) -> str:
        """The message for a place that names the node already."""
        return self.message


class ClusterFileError(FourninesError):
    """The cluster file cannot be used; ``findings`` holds every problem found."""

    what: ClassVar[str] = "cluster file"

    def __init__(self, findings: Sequence[Finding]) -> None:
        self.findings = tuple(findings)
        count = len(self.findings)
        super().__init__(f"the {self.what} has {count} problem{'s' if count != 1 else ''}")


class SuiteFileError(ClusterFileError):
    """A drill suite file cannot be used."""

    what: ClassVar[str] = "suite file"


class Unwritable(FourninesError, ValueError):
    """A configuration format cannot represent a value. The message omits it, as it may be a secret."""

    def __init__(self, where: str, what: str, *, hint: str = "") -> None:
        super().__init__(f"{where}: {what}", hint=hint)
        self.where = where
        self.what = what


class Unparsable(FourninesError, ValueError):
    """Text is not in the expected format. ``line`` is 1-based. The message omits the text."""

    def __init__(self, format_name: str, line: int, what: str) -> None:
        super().__init__(f"{format_name}, line {line}: {what}")
        self.format_name = format_name
        self.line = line
        self.what = what


class Refused(FourninesError):
    """Acting now would be unsafe."""


class PlanStale(Refused):
    """The facts that a saved plan relied on have changed."""


class Interrupted(Refused):
    """The run was stopped by a signal. The same command continues it."""

    exit_code: ClassVar[int] = 130


class NodeError(FourninesError):
    """A problem on one node."""

    def __init__(self, node: str, message: str, *, hint: str = "") -> None:
        super().__init__(f"{node}: {message}", hint=hint)
        self.node = node
        self._what = message

    def message_for(self, node: str) -> str:
        return self._what if node == self.node else self.message


class Unreachable(NodeError):
    """The connection to the node failed or broke."""


class RequestFailed(NodeError):
    """The node answered that the request failed."""


class GateTimeout(FourninesError):
    """A condition did not become true in time. ``last_seen`` is what was found instead."""

    def __init__(self, waiting_for: str, timeout_s: float, last_seen: str, *, hint: str = "") -> None:
        super().__init__(f"timed out after {timeout_s:g} s\nexpected: {waiting_for}\nfound: {last_seen}",
                         hint=hint)
        self.waiting_for = waiting_for
        self.timeout_s = timeout_s
        self.last_seen = last_seen


class CommandFailed(FourninesError):
    """A local process exited with an error. ``tail`` is the end of its output."""

    def __init__(self, argv: Sequence[str], returncode: int, tail: str, *, hint: str = "") -> None:
        output = f": {tail}" if tail else ""
        super().__init__(f"{argv[0]} exited with {returncode}{output}", hint=hint)
        self.argv = tuple(argv)
        self.returncode = returncode
        self.tail = tail


class SecretsError(FourninesError):
    """The secret store cannot be opened, read or written."""


class LabError(FourninesError):
    """A lab node or link could not be created, changed or removed."""


class LabUnavailable(LabError):
    """This host cannot run a lab."""


class DrillError(FourninesError):
    """A drill ended without a verdict."""

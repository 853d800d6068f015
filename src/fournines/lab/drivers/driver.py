"""Machine: the interface of a lab machine, which each driver implements."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import Protocol


class Power(StrEnum):
    """A machine's power state."""

    ON = "on"
    OFF = "off"
    FROZEN = "frozen"   # on, and executing nothing
    STARTING = "starting"   # on, but has not begun to boot

    @property
    def runs(self) -> bool:
        """Whether an operating system is loaded, even if it is frozen."""
        return self in (Power.ON, Power.FROZEN)


class Machine(Protocol):
    """One machine. Its state is on disk and in the kernel, so any process on the lab host may create one.

    Methods do nothing if the machine is already in the requested state. They raise ``LabError`` or
    ``CommandFailed``. They block: in asynchronous code, call them with ``asyncio.to_thread``.
    """

    @property
    def name(self) -> str: ...

    @property
    def networks(self) -> tuple[str, ...]:
        """The networks that it has a link to."""
        ...

    @property
    def links(self) -> tuple[str, ...]:
        """What ``cut`` accepts: its networks, and the members of its bonds."""
        ...

    @property
    def power(self) -> Power: ...

    @property
    def firmware_s(self) -> float:
        """The firmware delay after fencing. It outlasts most failovers. A real server takes one to three
        minutes."""
        ...

    def power_on(self) -> None:
        """Boot without the firmware delay. Returns once init runs and all uncut links are up."""
        ...

    def enter_firmware(self) -> str:
        """Power on without booting yet. Returns a token for ``boot``: the same one if the machine is already
        starting, and an empty one if it has booted."""
        ...

    def boot(self, start: str) -> None:
        """End the firmware phase. Does nothing if the machine lost power since ``enter_firmware``."""
        ...

    def wait_up(self, timeout_s: float = 120.0) -> None:
        """Wait until it accepts logins. Raises ``GateTimeout``."""
        ...

    def power_off(self) -> None:
        """Cut the power. Everything stops at once, and no FIN or RST reaches a peer."""
        ...

    def reinstall(self, install: Callable[[], None]) -> None:
        """Cut the power and call ``install``. Nothing can power the machine on meanwhile."""
        ...

    def shut_down(self, timeout_s: float = 120.0) -> None:
        """Stop the services gracefully, then power off. Raises ``GateTimeout``."""
        ...

    def freeze(self) -> None:
        """Hang: execute nothing and answer nothing, but keep addresses and connections."""
        ...

    def thaw(self) -> None: ...

    def throttle(self, percent: int) -> None:
        """Limit it to this percentage of one core, as on an overcommitted hypervisor. 0 or a power cycle
        removes the limit. Raises ``LabError`` if the lab host cannot."""
        ...

    @property
    def throttled(self) -> int:
        """How often it has been throttled, or 0 if it has no limit."""
        ...

    def cut(self, network: str) -> None:
        """Cut a link. It stays cut across a power cycle."""
        ...

    def heal(self, network: str) -> None:
        """Restore a link."""
        ...

    def has_link(self, network: str) -> bool:
        """Whether the machine is on and its link to that network is up."""
        ...

    def enter_argv(self, argv: Sequence[str] = ()) -> tuple[str, ...]:
        """The lab host command that runs ``argv``, or a shell, as root on the machine without using its
        networks. It stays valid across power cycles."""
        ...

    def console(self, lines: int = 0) -> str:
        """The last ``lines`` of its console output over all boots. 0 means all."""
        ...

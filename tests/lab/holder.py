"""Keeps at most one shared lab up, and puts it back in order after each test."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path

import pytest

from fournines.lab.drivers.driver import Power
from lab import saved
from lab.conftest import skip_unless_hostable
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane, removed_afterwards, up_and_applied
from lab.labs import recipe_of

Build = Callable[[str, str], AbstractContextManager[ControlPlane]]


@contextmanager
def built(new_folder: Callable[[str], Path], name: str, release: str) -> Iterator[ControlPlane]:
    """A healthy lab of ``lab.labs``, which is removed afterwards."""
    recipe = recipe_of(name, release)
    skip_unless_hostable(shared_disks=recipe.shared_disks)
    folder, is_saved = new_folder(name), recipe.is_saved and not os.environ.get("KEEP_LAB")
    place = saved.place_of(name, recipe.example.read_text(), repr(recipe.changes), repr(recipe.later))
    saved.keep_images()
    if is_saved and saved.is_usable(place):
        with removed_afterwards(plane := saved.restore(place, folder)):
            saved.boot(plane)
            plane.wait_healthy(recipe.healthy_within_s)
            plane.assert_no_plan()
            yield plane
        return
    with up_and_applied(folder, recipe.example, recipe.changes, recipe.before,
                        reapply=False, later=recipe.later) as plane:
        plane.wait_healthy(recipe.healthy_within_s)
        if is_saved:
            saved.save(plane, place)
            plane.wait_healthy(recipe.healthy_within_s)
        yield plane


class Holder:
    """The shared lab that is up, if any."""

    def __init__(self, build: Build) -> None:
        self._build = build
        self._open = ExitStack()
        self._held: tuple[tuple[str, str], ControlPlane] | None = None
        self._unbuildable: set[tuple[str, str]] = set()
        self.is_spent = False
        """The lab cannot serve another module."""
        self.broken_by = ""
        """The test after which the lab could not be put back in order."""

    def get(self, name: str, release: str) -> ControlPlane:
        """The lab, which is built unless it is up and usable. A build that has failed is not repeated."""
        key = (name, release)
        if self._held is not None and self._held[0] == key and not self.is_spent:
            return self._held[1]
        self.take_down()
        if key in self._unbuildable:
            pytest.fail(f"the lab {name} could not be built for an earlier test", pytrace=False)
        try:
            self._held = (key, self._open.enter_context(self._build(name, release)))
        except Exception:
            self._unbuildable.add(key)
            raise
        return self._held[1]

    def take_down(self) -> None:
        self._held, self.is_spent, self.broken_by = None, False, ""
        self._open.close()


def put_back(plane: ControlPlane, text: str, healthy_within_s: float, *, verify: bool) -> None:
    """Give the lab its cluster file ``text``, power and links again. Verifies it if any was missing."""
    is_changed = not plane.file.exists() or plane.file.read_text() != text
    if is_changed:
        plane.file.write_text(text)
    machines, had_fault = plane.lab.machines, False
    for machine in machines:
        if machine.power is Power.FROZEN:
            machine.thaw()
            had_fault = True
        elif machine.power is Power.OFF:
            machine.power_on()
            had_fault = True
    for machine in machines:
        if had_fault:
            machine.wait_up(healthy_within_s)
        for network in machine.networks:
            if not machine.has_link(network):
                machine.heal(network)
                had_fault = True
    if is_changed:   # it ends with every invariant
        applied = plane.run("apply", plane.file, "--yes", timeout_s=DEPLOY_TIMEOUT_S)
        assert applied.code == 0, applied.out + applied.err
    elif verify or had_fault:
        plane.wait_healthy(healthy_within_s)

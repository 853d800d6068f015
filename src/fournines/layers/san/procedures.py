"""The steps that create a shared volume: one node formats a disk that all nodes see blank, then every node
checks and records the file system's UUID."""

from __future__ import annotations

from fournines.blueprint.predicate import All, Either, OnAny, OnEvery, Test
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.steps import Gate, On, Step
from fournines.blueprint.volumes import SharedVolume
from fournines.layers.san import artifacts, health
from fournines.layers.san.health import fact
from fournines.layers.san.identity import OwnFileSystem

MAKE_S, SEEN_S = 960.0, 30.0


def steps(volumes: tuple[SharedVolume, ...], nodes: tuple[str, ...]) -> tuple[Step, ...]:
    """Volumes are formatted one after the other, and none is recorded before all are. Two paths to one LUN
    then show the same UUID, even if they are different devices."""
    made: list[Step] = []
    for volume in volumes:
        made.append(_make(volume, nodes, tuple(step.name for step in made[-1:])))
    return (*made, *(_record(each, nodes, (made[-1].name,)) for each in volumes))


def _script(verb: str, volume: SharedVolume, timeout_s: float) -> tuple[Run]:
    return (Run((*NODE_PYTHON, artifacts.SCRIPT, verb, volume.name), timeout_s=timeout_s),)


def _make(volume: SharedVolume, nodes: tuple[str, ...], needs: tuple[str, ...]) -> Step:
    exists = OnAny(nodes, Either((volume.has_data, fact(volume, "expected", Test.NE, ""))))
    blank = All((fact(volume, "holds", Test.EQ, health.BLANK), fact(volume, "mounted", desired=False),
                 fact(volume, "same_as", Test.EQ, ())))
    return Step(
        f"san: make the file system of {volume.name}", On.FIRST,
        dict.fromkeys(nodes, _script("format", volume, MAKE_S)),
        why=f"{volume.disk} is blank on every node, and {volume.mount} needs a file system",
        unless=exists, only_if=OnEvery(nodes, blank),
        refusal=f"a disk is formatted only if every node sees it blank and no other volume names it. See "
                f"what {volume.disk} holds on each node (wipefs {volume.disk}) and which disk it is "
                f"(lsblk -o NAME,WWN,SERIAL). To give up its contents: blkdiscard --zeroout {volume.disk}",
        until=Gate(health.one_file_system(volume, nodes), SEEN_S), needs=needs)


def _record(volume: SharedVolume, nodes: tuple[str, ...], needs: tuple[str, ...]) -> Step:
    own = OwnFileSystem(volume, nodes)
    # A lost path is for verify to report. It must not block changes to a node that has its record.
    path_lost = All((fact(volume, "recorded", Test.NE, ""), fact(volume, "readable", desired=False)))
    return Step(
        volume.ready, On.EACH, dict.fromkeys(nodes, _script("record", volume, SEEN_S)),
        why="Pacemaker gets a volume only when every node sees the expected file system",
        unless=Either((All((fact(volume, "is_recorded"), own)), path_lost)), only_if=own,
        refusal=f"nothing was mounted. Compare the disks on all nodes (lsblk -o NAME,WWN,UUID), and correct "
                f"the array's mapping or the disk or uuid of volume {volume.name} in the cluster file",
        until=Gate(fact(volume, "is_recorded"), SEEN_S), needs=needs)

"""A volume taken after fencing, before it, without any, and handed over."""

from __future__ import annotations

import pytest

from fournines.drills.checkers.fencing import fenced_first
from fournines.drills.checkers.owners import Sample

MOUNT = "the mount of /var/lib/mysql"


def said(holds: tuple[float, float], silent: tuple[float, float] = (0.0, 0.0)) -> list[Sample]:
    """From 0 to 60 s, ten times a second."""
    return [Sample(at_s, at_s + 0.01, holds[0] <= at_s < holds[1])
            for at_s in (tick / 10 for tick in range(600)) if not silent[0] <= at_s < silent[1]]


TAKEN = {MOUNT: {"node1": said((0, 10), silent=(10, 40)), "node2": said((17, 60))}}


@pytest.mark.parametrize(("off_s", "truth", "because"), [
    ({"node1": 15.0}, True, f"node2 took {MOUNT} 2.01 s after node1 was fenced"),
    ({"node1": 18.0}, False, f"node2 took {MOUNT} 0.99 s before node1 was fenced"),
    ({"node3": 15.0}, None,
     f"node2 took {MOUNT} from node1, and no readable journal shows that it was fenced"),
])
def test_a_volume_of_a_silent_node(off_s: dict[str, float], truth: bool | None, because: str) -> None:
    verdict = fenced_first(TAKEN, off_s)
    assert verdict is not None
    assert (verdict.truth, verdict.because) == (truth, because)


@pytest.mark.parametrize("first", [said((0, 16)), said((0, 16.5), silent=(16.5, 17.5)),
                                   said((0, 10), silent=(10, 15))],
                         ids=["handed over", "and told of late", "lost, and back before"])
def test_a_released_volume_needs_no_fencing(first: list[Sample]) -> None:
    assert fenced_first({MOUNT: {"node1": first, "node2": said((17, 60))}}, {}) is None

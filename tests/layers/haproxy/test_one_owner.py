"""Three real Keepaliveds with quorum daemons. The kernels' address events never show two holders."""

from __future__ import annotations

import os
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from real_keepalived import Namespaces, Router, most_owners, until

from fournines.cluster.timers import derive
from fournines.layers.common.layer import Site

ADVERT_S = 0.5   # other tests run in parallel, and real-time scheduling may be refused
ELECTION_S = 5 * ADVERT_S
pytestmark = pytest.mark.skipif(not (shutil.which("keepalived") and shutil.which("nft")) or os.getuid() != 0,
                                reason="needs keepalived, nft, and root for namespaces")


@dataclass
class Three:
    holder: Router
    backups: list[Router]
    since: str

    def moved(self) -> bool:
        return any(each.holds() for each in self.backups)

    def most_owners(self) -> int:
        """The most simultaneous holders, after waiting out an election."""
        time.sleep(ELECTION_S)
        return most_owners([self.holder, *self.backups], self.since)


@pytest.fixture
def three(site: Site, tmp_path: Path) -> Iterator[Three]:
    cluster = replace(site.cluster, overrides={"vrrp.advert_int": f"{ADVERT_S}s", "vrrp.priority_step": "80"})
    site = replace(site, cluster=cluster, timers=derive(cluster))
    with ExitStack() as stack:
        switch = Namespaces(stack, tmp_path / "switch")
        switch.run("ip link add br0 up type bridge")
        routers = [Router(stack, switch, site, node) for node in cluster.controllers]
        until(lambda: [each.note("unheard") for each in routers], [""] * 3)
        until(lambda: sum(each.holds() for each in routers), 1)
        time.sleep(2 * ADVERT_S)
        *backups, holder = sorted(routers, key=Router.holds)
        yield Three(holder, backups, max(stamp for each in routers for stamp, _ in each.changes()))


@pytest.mark.parametrize("networks", [("management",), ("management", "replication")])
def test_a_holder_that_is_cut_off_releases_first(three: Three, networks: tuple[str, ...]) -> None:
    three.holder.part_from(*three.backups, networks=networks)
    until(three.moved, True)
    assert three.most_owners() == 1
    three.holder.rejoin()
    until(lambda: three.holder.note("internal.aside"), "0")
    for each in three.backups:
        os.kill(each.keepalived, signal.SIGTERM)
    until(three.holder.holds, True)


def test_a_keepalived_that_hangs_loses_the_address_first(three: Three) -> None:
    os.killpg(three.holder.keepalived, signal.SIGSTOP)
    until(three.moved, True)
    assert three.most_owners() == 1


def test_a_keepalived_that_wakes_without_its_address_takes_it_again(three: Three) -> None:
    """If it stayed master, its adverts would keep the others from taking an address that no node has."""
    for each in three.backups:
        os.kill(each.keepalived, signal.SIGTERM)
    os.killpg(three.holder.keepalived, signal.SIGSTOP)
    until(three.holder.holds, False)
    until(lambda: three.holder.note("internal.aside"), "0")
    os.killpg(three.holder.keepalived, signal.SIGCONT)
    until(three.holder.holds, True)


@pytest.mark.parametrize("from_both", [False, True])
def test_a_backup_that_is_cut_off_takes_nothing(three: Three, from_both: bool) -> None:
    parted, third = three.backups
    parted.part_from(three.holder, *([third] if from_both else []))
    assert three.most_owners() == 1
    assert three.holder.holds()


def test_without_quorum_daemons_a_cut_gives_two_holders(three: Three) -> None:
    before = three.holder.changes()
    for each in three.backups:
        os.kill(each.vrrp_quorum, signal.SIGTERM)
    three.holder.part_from(*three.backups, networks=("management",))
    until(three.moved, True)
    assert three.most_owners() == 2
    assert three.holder.changes() == before

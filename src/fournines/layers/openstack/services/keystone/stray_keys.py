"""Fernet keys on a node that are not in the secret store, such as those of an earlier Keystone.

Keystone signs with the key of the highest number, so that node would issue tokens that the others reject.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.preconditions import first_entry, no_entry
from fournines.blueprint.predicate import OnEvery
from fournines.blueprint.requests import MakeDirectory, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.openstack.services import keystone

MOVE = "api: move stray Fernet keys away"
STRAY = "api.stray fernet key"
KEPT_IN = "/var/lib/fournines/stray-fernet-keys"


def find_tests(site: Site, repository: str = keystone.FERNET_KEYS) -> tuple[str, ...]:
    """Tests for find(1). Keystone ignores files whose name is not a number."""
    ours = (item.path.rpartition("/")[2] for item in keystone.keys(site)
            if item.path.startswith(f"{repository}/"))
    return ("-maxdepth", "1", "!", "-name", "*[!0-9]*",
            *(word for name in sorted(ours) for word in ("!", "-name", name)))


def probe(site: Site) -> Probe:
    """The path of one stray key on each controller."""
    return first_entry(STRAY, site.controllers, keystone.FERNET_KEYS, matching=find_tests(site))


def step(site: Site) -> Step:
    """Move the keys to a directory that only root can enter."""
    move = Run(("find", f"{keystone.FERNET_KEYS}/", "-mindepth", "1", *find_tests(site),
                "-exec", "mv", "--backup=numbered", f"--target-directory={KEPT_IN}", "{}", "+"))
    return Step(MOVE, On.EACH, dict.fromkeys(site.controllers, (MakeDirectory(KEPT_IN, 0o700), move)),
                why="the other controllers cannot read tokens that are signed with them",
                unless=no_entry(STRAY), until=Gate(no_entry(STRAY), 30.0))


def invariant(site: Site) -> Invariant:
    """No controller has a stray key."""
    return Invariant("no controller has a Fernet key that is not in the secret store",
                     OnEvery(site.controllers, no_entry(STRAY)),
                     f"run fournines apply, which moves it to {KEPT_IN}; rotate keys with fournines "
                     "rotate fernet, not with keystone-manage")

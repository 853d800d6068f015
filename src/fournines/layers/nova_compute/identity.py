"""A reinstalled compute keeps its identity in Nova, and with it its instances, whose disks are in Ceph."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import ReadFile
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.layers.nova_compute import artifacts

HAS_ID, ID_FILE = "compute.identity", "/var/lib/nova/compute_id"
PYTHON = ("python3", "-I")


def probes(joining: tuple[str, ...]) -> tuple[Probe, ...]:
    """Whether each joining compute has an identity."""
    probe = Probe(HAS_ID, dict.fromkeys(joining, ReadFile(ID_FILE)), replies.exists)
    return (probe,) if joining else ()


def steps(joining: tuple[str, ...], python: tuple[str, ...] = PYTHON) -> tuple[Step, ...]:
    """It must run before nova-compute starts. ``python`` must find Nova's libraries."""
    requests = run_once("nova_compute", "compute_id.py", artifacts.NOVA_FILES[0], ID_FILE,
                        python=python, user="nova", timeout_s=300.0)
    step = Step("compute: look up the former identity", On.EACH, dict.fromkeys(joining, requests),
                "nova-compute refuses to start with a new identity on a host that Nova knows",
                unless=Fact(HAS_ID))
    return (step,) if joining else ()

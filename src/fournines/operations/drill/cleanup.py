"""Find what killed runs of ``drill observe`` have left. Nothing here deletes."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.drills.model.outside import OBSERVE
from fournines.errors import Refused
from fournines.operations import signals
from fournines.operations.context import Notify, ignore

if TYPE_CHECKING:
    from fournines.drills.model.names import Listed
    from fournines.drills.model.settings import KeystoneSettings
    from fournines.drills.outside.discovery import Cloud
    from fournines.drills.run.cleanup import Cleanup

_UNCHANGED = "nothing was deleted"


def has_observed(runs: Path) -> bool:
    """Whether ``runs`` has a run of ``drill observe``."""
    return any(runs.glob(f"*Z-{OBSERVE}*"))


def has_records(runs: Path) -> bool:
    """Whether a run below ``runs`` may still have resources, also one that is still going."""
    from fournines.drills.store.created import records

    return bool(records(runs))


def left_by_runs(runs: Path, *, on_notice: Notify = ignore) -> list[Cleanup]:
    """The resources of each run below ``runs`` that ended without deleting them."""
    from fournines.drills.run.cleanup import Cleanup
    from fournines.drills.store.created import is_running, records

    cleanups = []
    for path, created in records(runs).items():
        if is_running(path):
            on_notice(f"{path.parent.name} is still running, and is left alone")
            continue
        cloud = _logged_in(created.cloud, created.region, on_notice)
        if (cloud.keystone.url, cloud.project_id) != (created.auth_url, created.project_id):
            raise Refused(f"{path.parent.name} ran in the project {created.project_id} at "
                          f"{created.auth_url}, but the credentials are for another",
                          hint=f"use that run's credentials, or remove {path}")
        endpoints = {service_type: cloud.url(service_type) for service_type in created.service_types
                     if cloud.url(service_type)}
        account = replace(cloud.keystone, endpoints=endpoints)
        listed, unlisted = _list(account, on_notice)
        resources = tuple(resource for resource in listed if resource.tag == created.tag)
        cleanups.append(Cleanup(cloud.project, account, resources, unlisted, records=(path,)))
    return cleanups


def left_in_project(cloud_name: str, runs: Path, *, region: str = "", on_notice: Notify = ignore) -> Cleanup:
    """The resources of all runs in the credentials' project."""
    from fournines.drills.clients.jobs.resources import KEYPAIRS
    from fournines.drills.run.cleanup import Cleanup
    from fournines.drills.store.created import is_running, records

    cloud = _logged_in(cloud_name, region, on_notice)
    recorded = {path: created.tag for path, created in records(runs).items()
                if (created.auth_url, created.project_id) == (cloud.keystone.url, cloud.project_id)}
    if running := [path.parent.name for path in recorded if is_running(path)]:
        raise Refused(f"{running[0]} is still running in the project {cloud.project}",
                      hint="end it first, or leave out --os-cloud to clean up only after the other runs")
    listed, unlisted = _list(cloud.keystone, on_notice)
    # A key pair belongs to its user, so by itself it may be that of a run in another project.
    in_project = {resource.tag for resource in listed if resource.tag and resource.kind != KEYPAIRS.name}
    tags = in_project | set(recorded.values())
    resources = tuple(resource for resource in listed if resource.tag in tags)
    return Cleanup(cloud.project, cloud.keystone, resources, unlisted, records=tuple(recorded),
                   unrecorded=tuple(sorted(in_project - set(recorded.values()))))


def _logged_in(cloud_name: str, region: str, on_notice: Notify) -> Cloud:
    from fournines.drills.clients.throttling import describe_wait, reporting_waits
    from fournines.drills.outside.credentials import load_account
    from fournines.drills.outside.discovery import log_in

    with reporting_waits(lambda wait_s: on_notice(describe_wait(wait_s))):
        return signals.run(log_in(load_account(cloud_name, region)), _UNCHANGED)


def _list(account: KeystoneSettings, on_notice: Notify) -> tuple[tuple[Listed, ...], tuple[str, ...]]:
    from fournines.drills.clients.fixture_process import run_listing

    return signals.run(run_listing((), account, on_notice), _UNCHANGED)

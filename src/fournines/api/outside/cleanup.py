"""Delete what killed runs of ``drill observe`` have left."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.api import signals
from fournines.api.context import Notify, ignore
from fournines.drills.model.jobs import TAG_PREFIX
from fournines.drills.model.outside import OBSERVE
from fournines.errors import DrillError, Refused

if TYPE_CHECKING:
    from fournines.drills.outside.discovery import Cloud

_AGAIN = "run it again to delete the rest"


def has_observed(runs: Path) -> bool:
    """Whether ``runs`` has a run of ``drill observe``."""
    return any(runs.glob(f"*Z-{OBSERVE}*"))


def clean_up_runs(runs: Path, *, on_notice: Notify = ignore) -> int:
    """Delete the resources of each run below ``runs`` that did not finish that. Returns their number.

    A run that is still going counts too, and is left alone.
    """
    from fournines.drills.store.created import is_running, records

    pending = records(runs)
    for path, created in pending.items():
        if is_running(path):
            on_notice(f"{path.parent.name} is still running, and is left alone")
            continue
        cloud = _logged_in(created.cloud, created.region)
        if (cloud.keystone.url, cloud.project_id) != (created.auth_url, created.project_id):
            raise Refused(f"{path.parent.name} ran in the project {created.project_id} at "
                          f"{created.auth_url}, but the credentials are for another",
                          hint=f"use that run's credentials, or remove {path}")
        endpoints = {service_type: cloud.url(service_type) for service_type in created.service_types
                     if cloud.url(service_type)}
        _remove(replace(cloud, keystone=replace(cloud.keystone, endpoints=endpoints)), created.tag, on_notice)
        path.unlink()
    return len(pending)


def clean_up_project(cloud_name: str, runs: Path, *, region: str = "", on_notice: Notify = ignore) -> str:
    """Delete the resources of all runs in the credentials' project, and return its name."""
    from fournines.drills.store.created import is_running, records

    cloud = _logged_in(cloud_name, region)
    own = [path for path, created in records(runs).items()
           if (created.auth_url, created.project_id) == (cloud.keystone.url, cloud.project_id)]
    if running := [path.parent.name for path in own if is_running(path)]:
        raise Refused(f"{running[0]} is still running in the project {cloud.project}",
                      hint="end it first, or leave out --os-cloud to clean up only after the other runs")
    _remove(cloud, TAG_PREFIX, on_notice)
    for path in own:
        path.unlink()
    return cloud.project


def _logged_in(cloud_name: str, region: str) -> Cloud:
    from fournines.drills.outside.credentials import load_account
    from fournines.drills.outside.discovery import log_in

    return signals.run(log_in(load_account(cloud_name, region)), _AGAIN)


def _remove(cloud: Cloud, tag: str, on_notice: Notify) -> None:
    from fournines.drills.clients.fixture_process import run_removal

    if left := signals.run(run_removal((), cloud.keystone, tag, on_notice), _AGAIN):
        raise DrillError(f"not everything could be deleted: {left[0]}",
                         hint="try again later; an administrator must reset a resource that stays stuck")

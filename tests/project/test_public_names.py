"""The Python names that ``docs/how-to/use-python.md`` promises. All others may move."""

from __future__ import annotations

import inspect
from pkgutil import resolve_name

import pytest

from fournines import api

FUNCTIONS = {
    "admin_credentials": "", "advisories": "", "apply": "saved on_event via ssh_config", "audit": "paths",
    "fetch_wheels": "", "load": "file", "operate": "operation via ssh_config", "plan": "via ssh_config",
    "preview": "operation via ssh_config", "pull": "file hosts via ssh_config",
    "run_drill": "name confirm via ssh_config", "status": "via ssh_config", "verify": "wait_s via ssh_config",
    "logs": "request resource text services nodes level since until limit via ssh_config",
    "support_bundle": "path since nodes via ssh_config",
}
OPERATIONS = {
    "administrator": "rotate_admin_password", "backup.restoring": "restore", "backup.taking": "backup",
    "backup.archive": "read_archive", "backup.fetching": "fetch_backup",
    "ceph": "replace_disk wipe_disk", "certificates": "replace_ca",
    "maintenance": "drain evacuate resume reboot",
    "members": "replace_nodes remove_nodes", "public_certificate": "install_public_certificate",
    "repair": "repair", "upgrade": "upgrade",
    "debugging": "debug",
    "rotation": "rotate_passwords rotate_corosync_key rotate_fernet_keys renew_certificates",
}
ERRORS = ("FourninesError ClusterFileError SuiteFileError Unwritable Unparsable Refused PlanStale "
          "Interrupted NodeError Unreachable RequestFailed GateTimeout CommandFailed SecretsError LabError "
          "LabUnavailable DrillError")
# The attributes of results are public. The modules of their classes are not, so update those after a move.
RESULTS = {
    "operations.checking.advisories:Advisories": "advisories",
    "operations.checking.wheel_cache:Filled": "cache wheels",
    "operations.credentials:Credentials": "environment clouds_yaml openrc",
    "operations.logs.bundle:Bundle": "path incomplete",
    "operations.logs.entries:Entry": "time node unit level message",
    "operations.logs.entries:Logs": "entries truncated incomplete",
    "operations.record.pulling:Pulled": "files",
    "drills.analysis.result:Result": "verdict results",
    "engine.events:ApplyEnded": "outcome skipped_nodes",
    "engine.events:OperationEnded": "outcome",
    "engine.plan:Plan": "actions blocking disruptive skipped",
    "engine.plan:Preview": "stages destroys",
    "engine.status:SingletonStatus": "name holders",
    "engine.verify:Checked": "finding",
    "engine.status:Status": "serves singletons members capacity out_for_repair down_servers",
    "blueprint.capacity:Capacity": "zones pools floating_ips",
}


def test_the_functions_have_their_documented_parameters() -> None:
    assert set(api.__all__) == {*FUNCTIONS, "Opened", "Via"}
    for name, parameters in FUNCTIONS.items():
        assert set(parameters.split()) <= inspect.signature(getattr(api, name)).parameters.keys(), name


@pytest.mark.parametrize("module", OPERATIONS)
def test_the_operations_exist(module: str) -> None:
    for name in OPERATIONS[module].split():
        assert callable(resolve_name(f"fournines.api.operations.{module}:{name}"))


def test_every_error_is_a_fournines_error() -> None:
    base = resolve_name("fournines.errors:FourninesError")
    for name in ERRORS.split():
        assert issubclass(resolve_name(f"fournines.errors:{name}"), base)
    error = base("it failed", hint="try again")
    assert (error.message, error.hint) == ("it failed", "try again")


@pytest.mark.parametrize("path", RESULTS)
def test_the_results_have_their_documented_attributes(path: str) -> None:
    result = resolve_name(f"fournines.{path}")
    assert set(RESULTS[path].split()) <= {*dir(result), *inspect.get_annotations(result)}

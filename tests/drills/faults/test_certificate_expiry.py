"""The expired certificate, checked with NSS, and its removal."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from fournines.blueprint.requests import Run, WriteFile
from fournines.cluster.certificates import made_for
from fournines.drills.faults import node_requests
from fournines.drills.faults.injection import Intervention
from fournines.drills.model.drill import Act
from fournines.on_node.pacemaker import import_certificates

pytestmark = pytest.mark.tool("certutil", "libnss3-tools")
NAMES = {"arbitrator": ("QNetd Cert", "V"), "member": ("Cluster Cert", "C")}   # of a TLS server, of a client


def as_applied(role: str, database: Path) -> Path:
    """The database of that role, as an apply makes it."""
    _, name, trust, _ = import_certificates.PLACES[role]
    assert import_certificates.make(database, getattr(made_for("demo"), role), name, trust) == ""
    return database


def nss(tool: str, database: Path, *what: str) -> str:
    said = subprocess.run([tool, *what, "-d", f"sql:{database}"], capture_output=True, text=True, check=False)
    return f"{said.stdout}{said.stderr}"


def content(database: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in database.iterdir()}


@pytest.mark.parametrize("role", NAMES)
def test_only_the_copy_has_expired(tool: str, role: str, tmp_path: Path) -> None:
    database = as_applied(role, tmp_path / "nssdb")
    injection = Intervention(Act.EXPIRE_CERTIFICATE, "node1", "x.service", setting=str(database))
    making, drop_in, _, restart = node_requests.requests(injection)
    assert isinstance(making, Run)
    assert isinstance(drop_in, WriteFile)
    folder = drop_in.path.removesuffix(".conf")
    assert drop_in.content.decode() == f"[Service]\nBindPaths={folder}:{database}\n"
    assert "restart" in restart.describe()
    before, copy, (name, use) = content(database), tmp_path / "unit.d" / "copy", NAMES[role]
    argv = [word.replace(folder, str(copy)) for word in making.argv]
    for _ in range(2):   # also where a killed drill has left one
        subprocess.run(argv, capture_output=True, check=True, timeout=60)
    assert nss(tool, copy, "-V", "-n", name, "-u", use).endswith("Peer's Certificate has expired.\n")
    assert nss(tool, database, "-V", "-n", name, "-u", use) == "certutil: certificate is valid\n"
    assert content(database) == before
    assert set(content(copy)) == set(before)   # and no key of the authority that was made up
    assert name in nss(tool, copy, "-K", "-f", str(copy / "pwdfile.txt"))


def test_the_undo_removes_the_copy(tmp_path: Path) -> None:
    undo = node_requests.by_itself(Intervention(Act.RESTORE, "node1", "x.service", setting="/etc/x"))
    here = [word.replace("/run/systemd/system", str(tmp_path)) for word in undo]
    folder = tmp_path / "x.service.d" / "90-fournines-drill"
    folder.mkdir(parents=True)
    (folder / "key4.db").touch()
    folder.with_suffix(".conf").touch()
    (tmp_path / "systemctl").write_text("#!/bin/sh\n")
    (tmp_path / "systemctl").chmod(0o755)
    subprocess.run(here, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, check=True, timeout=20)
    assert list(folder.parent.iterdir()) == []

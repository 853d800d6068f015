#!/usr/bin/python3
"""Import a key and certificates into the NSS database of Corosync's quorum device.

Usage: import_certificates.py arbitrator|member FILE, where FILE is a PEM bundle of private key, certificate
and CA certificate. A new database is built beside the old one and replaces it. A marker file in it holds the
bundle's hash. If it replaces an earlier import, the running daemon is restarted.
"""

import grp
import hashlib
import os
import re
import secrets
import shutil
import sys
import tempfile
from pathlib import Path

from fournines.on_node.lib.commands import attempt

NOTE = "fournines"
AUTHORITY = "QNet CA"
BLOCK = re.compile(r"-----BEGIN ([A-Z ]+)-----\n.*?\n-----END \1-----\n", re.DOTALL)
# By role: the database, the certificate's nickname, the CA's trust flags, and the group that reads it.
PLACES = {
    "arbitrator": (Path("/etc/corosync/qnetd/nssdb"), "QNetd Cert", "CT,,", "coroqnetd"),
    "member": (Path("/etc/corosync/qdevice/net/nssdb"), "Cluster Cert", "CT,c,c", "root"),
}
UNITS = {"arbitrator": "corosync-qnetd.service", "member": "corosync-qdevice.service"}


def main() -> int:
    place, name, trust, group = PLACES[sys.argv[1]]
    content = Path(sys.argv[2]).read_bytes()
    problem = foreign(place) if sys.argv[1] == "arbitrator" else ""
    if not problem:
        place.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=place.parent, prefix=".nssdb-") as folder:
            made = Path(folder, "nssdb")
            problem = make(made, content.decode().replace("\r\n", "\n"), name, trust)
            if not problem:
                problem = install(made, place, hashlib.sha256(content).hexdigest(), group, UNITS[sys.argv[1]])
    if problem:
        print(problem, file=sys.stderr)
    return int(bool(problem))


def install(made: Path, place: Path, digest: str, group: str, unit: str) -> str:
    """Put the new database in place. Returns the error, or an empty string.

    The old marker stays until the daemon has restarted, so that an interrupted run is repeated."""
    is_replacement = (place / NOTE).exists()
    (made / NOTE).write_text((place / NOTE).read_text() if is_replacement else digest + "\n")
    give(made, grp.getgrnam(group).gr_gid)
    if place.exists():
        shutil.move(place, made.with_name("former"))   # overlayfs cannot rename a directory of its image
    made.rename(place)
    if not is_replacement:
        return ""
    problem = restart(unit)
    if not problem:
        (place / NOTE).write_text(digest + "\n")
    return problem


def restart(unit: str) -> str:
    """A stopped daemon stays so. Returns the error, or an empty string."""
    said = attempt("systemctl", "try-restart", unit, timeout_s=None)
    return f"systemctl try-restart {unit}: {said.stderr.strip()}" if said.returncode else ""


def foreign(place: Path) -> str:
    """An error if this qnetd already serves other clusters, whose certificates it keeps beside its key."""
    others = sorted(path.stem.removeprefix("cluster-") for path in place.glob("cluster-*.crt"))
    if not others or (place / NOTE).exists():
        return ""
    return (f"{place} holds certificates for {', '.join(others)}: keep this qnetd, and set its address as "
            "arbitrator of layer membership instead of listing it as a node")


def make(database: Path, content: str, name: str, trust: str) -> str:
    """Create a database. Returns the error, or an empty string."""
    blocks = [(found[1], found[0]) for found in BLOCK.finditer(content)]
    keys = [text for kind, text in blocks if kind.endswith("PRIVATE KEY")]
    certificates = [text for kind, text in blocks if kind == "CERTIFICATE"]
    roots = [text for text in certificates if signed_by_itself(text)]
    if len(keys) != 1 or len(roots) != 1 or len(certificates) < 2:
        return (f"found {len(keys)} private keys and {len(certificates)} certificates, {len(roots)} of them "
                "self-signed: expected a key, its certificate and the CA's certificate")
    database.mkdir()
    inside, outside = database / "pwdfile.txt", database.parent / "password"
    inside.write_text("\n")
    outside.write_text(secrets.token_hex(16) + "\n")
    bundle, root, packed = (database.parent / each for each in ("bundle.pem", "root.pem", "packed.p12"))
    bundle.write_text(keys[0] + "".join(text for text in certificates if text not in roots))
    root.write_text(roots[0])
    in_it = ("-d", f"sql:{database}")
    for command in (
            ("certutil", "-N", *in_it, "-f", inside),
            ("certutil", "-A", *in_it, "-f", inside, "-n", AUTHORITY, "-t", trust, "-a", "-i", root),
            ("openssl", "pkcs12", "-export", "-in", bundle, "-name", name, "-out", packed,
             "-passout", f"file:{outside}"),
            ("pk12util", "-i", packed, *in_it, "-k", inside, "-w", outside)):
        said = attempt(*command)
        if said.returncode:
            return f"{' '.join(map(str, command[:2]))}: {(said.stderr or said.stdout).strip()}"
    return ""


def signed_by_itself(certificate: str) -> bool:
    said = attempt("openssl", "x509", "-noout", "-subject_hash", "-issuer_hash", stdin=certificate)
    return len(set(said.stdout.split())) == 1


def give(database: Path, group: int) -> None:
    """Make it root's, and readable by the group."""
    for path in (database, *database.iterdir()):
        os.chown(path, 0, group)
        path.chmod(0o750 if path.is_dir() else 0o640)


if __name__ == "__main__":
    sys.exit(main())

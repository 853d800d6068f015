"""An ordinary member of a lab's cloud: not root, in a folder with only a clouds.yaml and the CA."""

from __future__ import annotations

import json
import shutil
import subprocess
import sysconfig
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import fournines
from lab.cloud import openstack
from lab.controlplane import ControlPlane, Done, wait_for_exit
from lab.rest import CINDER, GLANCE, NEUTRON, NOVA, Cloud, User

NOBODY = 65534
NAME, PASSWORD = "observer", "made-up"
TIMEOUT_S = 2400.0
UNTIL_DONE = "until [ -e done ]; do sleep 1; done"
LISTS = {NOVA: ("/v2.1/servers", "/v2.1/os-keypairs"), GLANCE: ("/v2/images",),
         CINDER: ("/v3/volumes", "/v3/snapshots", "/v3/backups"),
         NEUTRON: ("/v2.0/networks", "/v2.0/routers", "/v2.0/ports", "/v2.0/floatingips")}
# The checkout and the venv may be below /root. In its own mount namespace, the user gets them in its folder.
_ENTER = ('mount --bind "$1" .source && mount --bind "$2" .packages && shift 2 && '
          f'exec setpriv --reuid={NOBODY} --regid={NOBODY} --clear-groups env -i PATH=/usr/bin:/bin '
          'HOME="$PWD" PYTHONPATH="$PWD/.source:$PWD/.packages" /usr/bin/python3 -m "$@"')


@dataclass(frozen=True, slots=True)
class Member:
    folder: Path
    inside: Sequence[str]
    """The command prefix that enters the clients' network."""

    def start(self, module: str, *words: str) -> subprocess.Popen[str]:
        source = Path(fournines.__file__).parents[1]
        return subprocess.Popen(
            [*self.inside, "unshare", "--mount", f"--wd={self.folder}", "sh", "-c", _ENTER, "sh", source,
             sysconfig.get_path("purelib"), module, *words],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def observe(self, cloud: str, *words: str) -> subprocess.Popen[str]:
        return self.start("fournines", "drill", "observe", "--os-cloud", cloud, "--json", *words)

    def openstack(self, cloud: str, *words: str) -> Any:
        done = finish(self.start("openstackclient.shell", "--os-cloud", cloud, *words, "-fjson"))
        assert done.code == 0, done.err
        return json.loads(done.out)

    def write_clouds(self, auth_url: str) -> None:
        """``app`` has an application credential. ``password``, ``typo`` and ``no-ca`` have passwords."""
        auth = {"auth_url": auth_url, "username": NAME, "password": PASSWORD, "project_name": NAME,
                "user_domain_id": "default", "project_domain_id": "default"}
        trust = {"cacert": "ca.pem"} if (self.folder / "ca.pem").exists() else {}
        clouds = {"password": {"auth": auth, **trust}, "no-ca": {"auth": auth},
                  "typo": {"auth": {**auth, "password": "wrong"}, **trust}}
        (self.folder / "clouds.yaml").write_text(json.dumps({"clouds": clouds}))
        created = self.openstack("password", "application", "credential", "create", self.folder.name)
        credential = {key.lower(): value for key, value in created.items()}
        clouds["app"] = {"auth_type": "v3applicationcredential", **trust, "auth": {
            "auth_url": auth_url, "application_credential_id": credential["id"],
            "application_credential_secret": credential["secret"]}}
        (self.folder / "clouds.yaml").write_text(json.dumps({"clouds": clouds}))


@contextmanager
def in_own_folder(inside: Sequence[str]) -> Iterator[Member]:
    with tempfile.TemporaryDirectory(prefix="fournines-member-") as name:
        for mount_point in (".source", ".packages"):
            Path(name, mount_point).mkdir()
        shutil.chown(name, NOBODY, NOBODY)
        yield Member(Path(name), inside)


@contextmanager
def member_of(plane: ControlPlane) -> Iterator[Member]:
    """The administrator only creates the project and the user."""
    openstack(plane, "project", "create", "--or-show", NAME)
    openstack(plane, "user", "create", "--or-show", "--password", PASSWORD, NAME)
    openstack(plane, "role", "add", "--project", NAME, "--user", NAME, "member")
    # Through lab run, which also resolves the public name.
    inside = (shutil.which("fournines", path=sysconfig.get_path("scripts")) or "fournines", "lab", "run",
              "--cluster", str(plane.file), "--")
    auth_url, *ca = plane.run(*inside[1:], "printenv", "OS_AUTH_URL", "OS_CACERT").out.split()
    with in_own_folder(("env", f"HOME={plane.file.parent}", *inside)) as member:
        for file in ca:
            shutil.copyfile(file, member.folder / "ca.pem")
        member.write_clouds(auth_url)
        yield member


def logged_in(plane: ControlPlane) -> User:
    """The member, for requests from the test's own process."""
    cloud = Cloud(plane)
    return User(cloud, cloud.log_in(NAME, PASSWORD, NAME))


def project(plane: ControlPlane) -> dict[str, object]:
    """Everything that the member sees."""
    user = logged_in(plane)
    return {path: user.send("GET", port, path).ok() for port, paths in LISTS.items() for path in paths}


@contextmanager
def offered(plane: ControlPlane, *, disk_gib: int) -> Iterator[tuple[str, ...]]:
    """The options that name a public image and a flavor."""
    file = plane.run("lab", "guest-image").out.strip()
    image = openstack(plane, "image", "create", "--public", "--file", file, "-fvalue", "-cid", NAME).strip()
    admin, size = Cloud(plane).administrator(), {"name": image, "ram": 128, "vcpus": 1, "disk": disk_gib}
    flavor = admin.send("POST", NOVA, "/v2.1/flavors", {"flavor": size}).ok()["flavor"]["id"]
    try:
        yield ("--image", image, "--flavor", flavor)
    finally:
        admin.send("DELETE", NOVA, f"/v2.1/flavors/{flavor}").ok()
        admin.send("DELETE", GLANCE, f"/v2/images/{image}").ok()


def read_until(process: subprocess.Popen[str], text: str) -> None:
    assert process.stderr is not None
    told = []
    for line in process.stderr:
        if text in line:
            return
        told.append(line)
    raise AssertionError("".join(told))


def finish(process: subprocess.Popen[str]) -> Done:
    return wait_for_exit(process, TIMEOUT_S)


def rows_of(done: Done) -> dict[str, Any]:
    assert done.out, done.err
    return {row["path"]: row for row in json.loads(done.out)["rows"]}


def assert_one_error(done: Done, text: str) -> None:
    assert (done.code, done.out) == (1, "")
    error, hint = done.err.splitlines()
    assert (error.startswith("error: "), text in error, hint.startswith("hint: ")) == (True,) * 3, done.err

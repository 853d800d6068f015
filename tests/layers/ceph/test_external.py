"""A cloud on an external Ceph with its own names for users and pools."""

from __future__ import annotations

import shlex
import subprocess
from pathlib import Path

import pytest

from fournines import cli
from fournines.api import load
from fournines.errors import ClusterFileError
from fournines.layers.ceph import external

CLOUD = (Path(__file__).parents[3] / "examples" / "cloud.yaml").read_text().replace("storage, ", "")
NAMES = "users: {glance: img, cinder: block, nova: block}, pools: {images: i, volumes: v, vms: d}"


def write(folder: Path, names: str, *, converged: bool = False) -> Path:
    text = CLOUD.replace("file_size: 10GiB", f"external: {{config: ceph/ceph.conf, keyrings: ceph, {names}}}")
    (folder / "cluster.yaml").write_text(text.replace("[controller,", "[controller, compute,") if converged
                                         else text)
    return folder / "cluster.yaml"


def test_the_services_use_the_names_and_two_share_a_keyring(tmp_path):
    blueprint = load(write(tmp_path, NAMES, converged=True)).blueprint_with_placeholders()
    files = {each.path: each for each in blueprint.files["ctl1"]}
    text = b"".join(each.content for each in files.values()).decode()
    for line in ("rbd_store_pool = i", "rbd_store_user = img", "rbd_pool = v", "images_rbd_pool = d"):
        assert f"\n{line}\n" in text
    assert text.count("\nrbd_user = block\n") == 2
    assert len({line for line in text.splitlines() if line.startswith("rbd_secret_uuid")}) == 1
    assert files["/etc/systemd/system/nova-compute.service"].content.count(b"libvirt_secret") == 1
    shared = files["/etc/ceph/ceph.client.block.keyring"]
    assert {shared.owner, shared.group} == {"cinder", "nova"}


def test_the_users_of_ceph_s_guide_are_enough(tmp_path):
    blueprint = load(write(tmp_path, "users: {nova: cinder}")).blueprint_with_placeholders()
    grants = {probe.name: {word for request in probe.requests.values() for word in request.argv[4:]}
              for probe in blueprint.probes if probe.name in (external.ACCESS, external.FULL_ACCESS)}
    assert grants[external.ACCESS] == {"glance:images:write", "cinder:volumes:write", "cinder:vms:write",
                                       "cinder:images:read", "cinder:backups:write"}
    assert grants[external.FULL_ACCESS] == {"glance:volumes:read", "glance:vms:read", "cinder:images:write"}


def test_the_setup_is_printed_before_any_keyring_exists(tmp_path, capsys):
    assert cli.run(["ceph", "external-setup", str(write(tmp_path, NAMES))]) == 0
    commands = list(map(shlex.split, capsys.readouterr().out.splitlines()))
    assert [each[-1] for each in commands if each[0] == "rbd"] == ["backups", "d", "i", "v"]
    assert {each[-2]: each[each.index("osd") + 1] for each in commands if "auth" in each} == {
        "ceph.client.img.keyring":
            "profile rbd-read-only pool=d, profile rbd pool=i, profile rbd-read-only pool=v",
        "ceph.client.block.keyring":
            "profile rbd pool=backups, profile rbd pool=d, profile rbd pool=i, profile rbd pool=v"}


@pytest.mark.parametrize(("dump", "code", "option"), [
    ("epoch 3", 0, "keyring"), ("auth_allowed_ciphers aes, aes256k", 0, "--key-type=aes"),
    ("auth_allowed_ciphers aes256k", 1, None)])
def test_the_setup_asks_a_patched_cluster_for_keys_that_the_clients_can_read(tmp_path, capsys, dump, code,
                                                                             option):
    assert cli.run(["ceph", "external-setup", str(write(tmp_path, NAMES))]) == 0
    tools = f'ceph() {{ [ "$1" = mon ] && echo "{dump}" || echo "$*"; }}; rbd() {{ :; }}\n'
    done = subprocess.run(["sh", "-c", tools + capsys.readouterr().out], capture_output=True, text=True,
                          check=False)
    created = [line for line in done.stdout.splitlines() if "get-or-create" in line]
    assert (done.returncode, "auth_allowed_ciphers aes,aes256k" in done.stderr) == (code, bool(code))
    assert [line.endswith(option) for line in created] == ([True, True] if option else [])


@pytest.mark.parametrize(("names", "message"), [
    ("users: {swift: a}", '"swift" in users'), ("users: {nova: client.a}", '"client.a" in users'),
    ("pools: {vms: 'a b'}", '"a b" in pools'), ("pools: {vms: volumes}", "one pool for two"),
    ("users: {glance: a, cinder: a, nova: a}", "share the Ceph user a on ctl1"),
])
def test_wrong_names_are_refused(tmp_path, names, message):
    with pytest.raises(ClusterFileError) as refusal:
        load(write(tmp_path, names, converged=True)).ports()
    assert message in refusal.value.findings[0].summary

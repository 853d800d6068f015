"""The probe and the step for stray Fernet keys, run with the real find and mv on a temporary directory."""

import subprocess

from fournines.layers.openstack.services import keystone
from fournines.layers.openstack.services.keystone import stray_keys


def test_only_numbered_keys_outside_the_store_are_found_and_moved(site, tmp_path):
    repository, kept = tmp_path / "keys", tmp_path / "kept"
    repository.mkdir()
    kept.mkdir()
    ours = {item.path.rpartition("/")[2] for item in keystone.keys(site) if keystone.FERNET_KEYS in item.path}
    for name in (*ours, "0.tmp"):
        (repository / name).write_text("ours")

    def run(request):
        argv = [word.replace(keystone.FERNET_KEYS, str(repository)).replace(stray_keys.KEPT_IN, str(kept))
                for word in request.argv]
        return subprocess.run(argv, check=True, capture_output=True, text=True).stdout

    probe, move = stray_keys.probe(site), stray_keys.step(site).do["ctl1"][-1]

    def found():
        return probe.parse({"stdout": run(probe.requests["ctl1"])})

    assert found() == "nothing"
    for content in ("first", "second"):
        (repository / "17").write_text(content)
        assert found() == str(repository / "17")
        run(move)
        assert found() == "nothing"
    assert {path.name for path in repository.iterdir()} == {*ours, "0.tmp"}
    assert {path.read_text() for path in kept.iterdir()} == {"first", "second"}

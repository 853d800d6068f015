"""The reason for a failed installation, from the real apt-get and dpkg working in a temporary root."""

from __future__ import annotations

import os
import subprocess

import pytest

from fournines.nodes.agent import Refusal, commands, packages

pytestmark = pytest.mark.tool("apt-get", "apt")


@pytest.fixture
def install(tool, tmp_path, monkeypatch):
    """Builds a package and has the agent's function install it below ``tmp_path``."""
    root = tmp_path / "root"
    for directory in ("var/lib/dpkg/updates", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial",
                      "var/log/apt", "etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d"):
        (root / directory).mkdir(parents=True)
    (root / "var/lib/dpkg/status").touch()
    options = (f"--root={root}", f"--log={root}/log", "--force-script-chrootless", "--force-not-root")
    (root / "apt.conf").write_text(f'Dir "{root}";\nDir::State::status "{root}/var/lib/dpkg/status";\n'
                                   + "".join(f'DPkg::Options:: "{option}";\n' for option in options))

    def in_root(batch, argv, env, timeout_s):
        argv = [argv[0], *options, *argv[1:]] if argv[0] == "dpkg" else argv
        return commands.execute(batch, argv, env={**env, "APT_CONFIG": f"{root}/apt.conf"},
                                timeout_s=timeout_s)

    monkeypatch.setattr(packages, "execute", in_root)
    monkeypatch.setattr(packages, "POLICY", str(tmp_path / "policy-rc.d"))

    def install(control="", **scripts):
        source = tmp_path / "source" / "DEBIAN"
        source.mkdir(parents=True)
        source.chmod(0o755)
        (source / "control").write_text("Package: sample\nVersion: 1\nArchitecture: all\nMaintainer: test\n"
                                        f"Description: test\n{control}")
        for name, script in scripts.items():
            (source / name).write_text(f"#!/bin/sh\n{script}\n")
            (source / name).chmod(0o755)
        subprocess.run(["dpkg-deb", "--build", source.parent, tmp_path / "sample.deb"], check=True,
                       capture_output=True)
        with pytest.raises(Refusal) as refused:
            packages.install_packages(commands.Batch(), [str(tmp_path / "sample.deb")], 120.0)
        assert not os.path.exists(packages.POLICY)
        return str(refused.value)

    return install


@pytest.mark.parametrize("script", ["preinst", "postinst"])
def test_a_failing_maintainer_script_is_quoted_with_the_error_of_dpkg(install, script):
    reason = install(**{script: "seq 5000; echo 'cannot create the user' >&2; exit 7"})
    assert "cannot create the user\ndpkg: error processing" in reason
    assert "exit status 7" in reason
    assert len(reason) < 800


def test_an_unmet_dependency_is_named(install):
    assert "Depends: missing-library" in install("Depends: missing-library\n")

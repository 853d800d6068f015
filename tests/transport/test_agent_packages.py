"""Installing packages: the reason for a failure, from the real apt-get and dpkg, and the new units."""

from __future__ import annotations

import os
import subprocess
from contextlib import nullcontext

import pytest

from fournines.on_node.agent import Refusal, commands, packages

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


@pytest.mark.parametrize("apt_status", [0, 100])
def test_only_units_that_the_installation_brings_are_disabled(tmp_path, monkeypatch, apt_status):
    """The stand-in for systemctl knows old.service from the start, and two more once apt-get has run."""
    for name, script in {"dpkg": "", "apt-get": f"touch installed; exit {apt_status}", "systemctl": r"""
        [ "$1" = disable ] && echo "${SYSTEMCTL_SKIP_SYSV:-0} $*" >>calls
        [ "$1" = show ] || exit 0
        shift 3
        for unit; do case $unit$(ls installed 2>/dev/null) in
            old.service* | new.serviceinstalled) printf 'LoadState=loaded\nUnitFileState=enabled\n\n' ;;
            sysv.serviceinstalled) printf 'LoadState=loaded\nUnitFileState=generated\n\n' ;;
            *) printf 'LoadState=not-found\nUnitFileState=\n\n' ;;
        esac; done"""}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\ncd {tmp_path}\n{script}\n")
        (tmp_path / name).chmod(0o755)
    real = commands.execute

    def stand_in(batch, argv, *more, **options):
        return real(batch, [str(tmp_path / argv[0]), *argv[1:]], *more, **options)

    for module in (commands, packages):
        monkeypatch.setattr(module, "execute", stand_in)
    monkeypatch.setattr(packages, "POLICY", str(tmp_path / "policy-rc.d"))

    with pytest.raises(Refusal) if apt_status else nullcontext():
        packages.install_packages(commands.Batch(), ["sample"], 120.0,
                                  [f"{name}.service" for name in ("old", "new", "sysv", "ours")])

    assert (tmp_path / "calls").read_text() == "1 disable -- new.service\n0 disable -- sysv.service\n"

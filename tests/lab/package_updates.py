"""Give lab nodes a local apt repository with newer versions of their packages."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from fournines.lab.image.apt_sources import archives

REPOSITORY = "/var/local/updates"


def run(*argv: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(list(map(str, argv)), cwd=cwd, check=True, capture_output=True, text=True).stdout


class Archive:
    """A Debian release's packages, through the lab host's mirrors and with lists of its own."""

    def __init__(self, folder: Path, codename: str) -> None:
        (folder / "lists" / "partial").mkdir(parents=True, exist_ok=True)
        (folder / "sources.list").write_text("".join(f"{each}\n" for each in archives(codename)))
        self.folder = folder
        self.options = [f"-oDir::{name}={value}" for name, value in {
            "Etc::SourceList": folder / "sources.list", "Etc::SourceParts": "/nonexistent",
            "State::lists": folder / "lists", "State::status": "/dev/null", "Cache": folder}.items()]
        run("apt-get", *self.options, "update")

    def versions(self, package: str) -> list[str]:
        """Newest first. A package with a recent security update has two."""
        listed = run("apt-cache", *self.options, "madison", package).splitlines()
        return list(dict.fromkeys(line.split("|")[1].strip() for line in listed))

    def download(self, package: str, version: str) -> Path:
        run("apt-get", *self.options, "download", f"{package}={version}", cwd=self.folder)
        return next(self.folder.glob(f"{package}_{version.replace(':', '%3a')}_*.deb"))


def rebuilt(deb: Path, version: str, scripts: Mapping[str, str] | None = None) -> Path:
    """The same package with another version, and with these maintainer scripts in place of its own."""
    tree = deb.with_name(f"{deb.name.partition('_')[0]}_{version.rpartition(':')[2]}")
    run("dpkg-deb", "--raw-extract", deb, tree)
    control = tree / "DEBIAN" / "control"
    control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {version}", control.read_text()))
    for name, text in (scripts or {}).items():
        (tree / "DEBIAN" / name).write_text(text)
    run("dpkg-deb", "--build", "-Zgzip", "-z1", tree, f"{tree}.deb")
    return Path(f"{tree}.deb")


def put(machine, path: str, content: bytes) -> None:
    subprocess.run(machine.enter_argv(("sh", "-c", 'mkdir -p "${0%/*}" && cat >"$0"', path)), input=content,
                   check=True)


def offer(machines: Iterable, debs: Sequence[Path]) -> None:
    """Make a repository of these packages the nodes' only source."""
    files = {f"{REPOSITORY}/{deb.name}": deb.read_bytes() for deb in debs}
    index = "".join(run("apt-ftparchive", "packages", deb.name, cwd=deb.parent) for deb in debs)
    files |= {f"{REPOSITORY}/Packages": index.encode(),
              "/etc/apt/sources.list": f"deb [trusted=yes] file:{REPOSITORY} ./\n".encode()}
    for machine in machines:
        run(*machine.enter_argv(("sh", "-c", "rm -f /etc/apt/sources.list.d/*")))
        for path, content in files.items():
            put(machine, path, content)


def installed_version(machine, package: str) -> str:
    return run(*machine.enter_argv(("dpkg-query", "--show", "--showformat=${Version}", package)))


def offer_rebuilds(machines: Sequence, folder: Path, packages: Iterable[str]) -> dict[str, str]:
    """Offer the first machine's packages again with a higher version. Returns those versions."""
    archive, versions, debs = Archive(folder, "trixie"), {}, []
    for package in packages:
        installed = installed_version(machines[0], package)
        versions[package] = f"{installed}+lab"
        debs.append(rebuilt(archive.download(package, installed.partition("+lab")[0]), versions[package]))
    offer(machines, debs)
    return versions

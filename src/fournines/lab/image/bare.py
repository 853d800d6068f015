"""The image of bare nodes: a base system, and a local apt repository from which ``apply`` installs."""

from __future__ import annotations

import shutil
from dataclasses import replace

from fournines.distros import Distro
from fournines.errors import LabUnavailable
from fournines.lab.image.recipe import DOWNLOAD_REMOTE, REMOTE_HOOK, Recipe

REPOSITORY = "/var/local/repository"
# Packages enable and start their services on installation, as on a real host. ifupdown runs the network.
PRESET = "disable systemd-*\ndisable nftables.service\ndisable ssh.socket\n"


def bare_recipe(full: Recipe, distro: Distro) -> Recipe:
    """The recipe whose image has the packages of ``full`` in its repository instead of installed."""
    if shutil.which("apt-ftparchive") is None:
        raise LabUnavailable("a lab with bare nodes needs apt-ftparchive", hint="apt-get install apt-utils")
    remote = f" && {DOWNLOAD_REMOTE}" if REMOTE_HOOK in full.hooks else ""
    # The lab host's apt, which mmdebstrap has set up for the new root, verifies what it downloads.
    fill = (f'mkdir -p "$1{REPOSITORY}/partial"'
            ' && APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get --yes --download-only'
            f' -o Dir::Cache::Archives="$1{REPOSITORY}" install {" ".join(full.packages)}'
            f' && cd "$1{REPOSITORY}"{remote} && rm -r partial lock && apt-ftparchive packages . >Packages')
    files = {name: PRESET if name.endswith(".preset") else content for name, content in full.files}
    files["etc/apt/sources.list"] = f"deb [trusted=yes] file:{REPOSITORY} ./\n"
    # A name of its own, so that pruning counts these images separately.
    return replace(full, distro=f"{full.distro}-bare", packages=distro.base, files=tuple(files.items()),
                   hooks=(*(hook for hook in full.hooks if hook != REMOTE_HOOK), ("customize", fill)),
                   leftovers=(*full.leftovers, "etc/apt/sources.list.d/*"), environment="", parts=(),
                   ceph="")

"""The image files in a backup. They are read after the databases, so every recorded upload is complete."""

from __future__ import annotations

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.datasets import Dataset, pipeline
from fournines.cluster.topology import Cluster
from fournines.layers.glusterfs import artifacts
from fournines.layers.glusterfs.spec import ImagesSpec

_TAR = ("tar", f"--directory={artifacts.MOUNT}", "--blocking-factor=2048")   # 1 MiB per round trip
# Users upload and delete images meanwhile. Any other message, such as an I/O error, fails the backup.
_HARMLESS = (r"tar: \.(/.+)?: file changed as we read it"
             r"|tar: \./.+: (File removed before we read it|Warning: .+: "
             r"(No such file or directory|Stale file handle))")


def datasets(cluster: Cluster, requests: Exchange) -> tuple[Dataset, ...]:
    """Owners are restored by name, because Glance's user id may differ on a reinstalled node."""
    return (Dataset(
        "images.tar", "the image files", tuple(node.name for node in cluster.controllers),
        ready=pipeline('mountpoint "$1" >&2; ls -d "$1/."', artifacts.MOUNT),
        dump=(*_TAR, "--create", "--file=-", "--ignore-failed-read", "."), harmless=_HARMLESS,
        load=(*_TAR, "--extract", "--file=-", "--read-full-records", "--no-overwrite-dir"),
        traces=(artifacts.brick(cluster.spec(ImagesSpec) or ImagesSpec()), "-type", "f"), bulk=True),)

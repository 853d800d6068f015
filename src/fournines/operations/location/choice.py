"""The one place that asks whether there is a lab: to choose the nodes, and the default cluster file."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.errors import FourninesError
from fournines.operations.connection import Location, Via
from fournines.operations.location.lab import InLab, LabOverSsh, cluster_files
from fournines.operations.location.lab import temporary_lab as temporary_lab  # for rehearsals
from fournines.operations.location.ssh import OverSsh, transports_of_hosts

if TYPE_CHECKING:
    from fournines.cluster.needs import SecretNeed
    from fournines.cluster.topology import Cluster
    from fournines.transport.channel import Transport

DEFAULT_FILE = Path("cluster.yaml")


def choose(site: Cluster, file: Path, via: Via, ssh_config: Path | None) -> Location:
    """Raises ``FourninesError`` if ``via`` demands a lab and none is running. If the first of two sites is
    in a lab, so is the second."""
    via, cluster, lab = Via(via), site.name, InLab(site.site_name)   # Python callers may pass its value
    if via is not Via.SSH and (lab.is_up or InLab(cluster).is_up):
        return lab
    if via is Via.LAB:
        raise FourninesError(f"no lab of the cluster {cluster} is up on this host",
                             hint=f"fournines lab up {file}, or --via ssh for real hosts")
    if ssh_config is not None and Path(ssh_config).resolve() == lab.paths.ssh_config.resolve():
        return LabOverSsh(cluster, ssh_config, is_default=not lab.is_up)
    return OverSsh(cluster, ssh_config, is_default=not lab.is_up)


def has_nodes(cluster: str, via: Via) -> bool:
    """Real hosts are taken to exist. A lab that is down has none."""
    return via is Via.SSH or InLab(cluster).is_up


def named_hosts(hosts: Sequence[str], via: Via, ssh_config: Path | None) -> dict[str, Transport]:
    """The transports for ``--from``, which names hosts instead of a cluster file."""
    if Via(via) is Via.LAB:
        raise FourninesError("--from logs in over SSH", hint="leave out --via lab")
    return transports_of_hosts(hosts, ssh_config, as_root=True)


def provided_secrets(cluster: Cluster, needs: Iterable[SecretNeed]) -> Mapping[str, str]:
    """The secrets that come with machines. All locations share the store, so it is the same for each."""
    return InLab(cluster.site_name).given_secrets(cluster, needs)


def file_or_new(file: Path | None) -> Path:
    """``file`` or the default cluster file, which need not exist while no lab is up."""
    return file or (default_file() if cluster_files() else DEFAULT_FILE)


def default_file() -> Path:
    """The cluster file of the only lab on this host, else ``./cluster.yaml``."""
    noted = list(dict.fromkeys(cluster_files().values()))
    if len(noted) == 1:
        if DEFAULT_FILE.exists() and DEFAULT_FILE.resolve() != noted[0]:
            print(f"note: using the lab of {noted[0]}, not ./{DEFAULT_FILE}", file=sys.stderr)
        return noted[0]
    if DEFAULT_FILE.exists():
        return DEFAULT_FILE
    files = f" ({', '.join(map(str, noted))})" if noted else ""
    raise FourninesError(f"no cluster file was given, and there is no {DEFAULT_FILE} here; "
                         f"{len(noted) or 'no'} labs are up",
                         hint=f"name the cluster file: fournines COMMAND FILE{files}")

"""Where Cinder keeps volumes and backups: the sections of its back ends, and their volume types."""

from __future__ import annotations

from fournines.blueprint.contribution import RbdClient
from fournines.cluster.specs import BACKUP_USER
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import Section
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import ApiRecords
from fournines.layers.openstack.specs.volumes import VolumeBackend

BUILT_IN, ENCRYPTED_TYPE = "ceph", "encrypted"
_LUKS = {"provider": "luks", "cipher": "aes-xts-plain64", "key_size": 256, "control_location": "front-end"}


def of_cluster(cluster: Cluster) -> dict[str, VolumeBackend]:
    """By name. The first is the default."""
    own = {BUILT_IN: VolumeBackend(pool=backends.VOLUMES_POOL)} if "ceph" in cluster.layers else {}
    return {**own, **settings.spec_of(cluster).volume_backends}


def shared_host(cluster: Cluster, name: str) -> str:
    """The host of a back end that one controller at a time runs. Its volumes name it."""
    return f"{cluster.name}-{name}"


def pools(cluster: Cluster) -> tuple[str, ...]:
    """The RBD pools that the Ceph user cinder writes to. Computes have its key."""
    backups = None if backup_users(cluster) else settings.spec_of(cluster).volume_backups
    names = (*(each.pool for each in of_cluster(cluster).values()), backups.rbd_pool if backups else "")
    return tuple(dict.fromkeys(filter(None, names)))


def backup_users(cluster: Cluster) -> tuple[RbdClient, ...]:
    """cinder-backup's own Ceph user. An external cluster has one only if the file names it."""
    backups, external = settings.spec_of(cluster).volume_backups, cluster.specs.ceph.external
    if backups is None or not backups.rbd_pool or (external and BACKUP_USER not in external.users):
        return ()
    return (RbdClient(BACKUP_USER, (backups.rbd_pool,), (), "cinder"),)


def defaults(cluster: Cluster) -> Section:
    """Their options in ``[DEFAULT]``."""
    spec, every = settings.spec_of(cluster), of_cluster(cluster)
    clustered = ",".join(name for name, each in every.items() if each.is_clustered)
    return {
        **({"enabled_backends": clustered} if clustered else {}),
        # Cinder's own default type would put a volume on any back end.
        **({"default_volume_type": next(iter(every))} if spec.volume_backends else {}),
        # Users name an instance's zone, which may have no back end of its own.
        **({"allow_availability_zone_fallback": True} if spec.availability_zones else {}),
        **_backups(cluster),
    }


def _backups(cluster: Cluster) -> Section:
    backups = settings.spec_of(cluster).volume_backups
    if backups is None:
        return {}
    if backups.nfs:
        return {"backup_driver": "cinder.backup.drivers.nfs.NFSBackupDriver", "backup_share": backups.nfs}
    if backups.swift:
        return {"backup_driver": "cinder.backup.drivers.swift.SwiftBackupDriver",
                "swift_catalog_info": "object-store:swift:internalURL", "backup_swift_service_auth": True}
    user = BACKUP_USER if backup_users(cluster) else "cinder"
    return {"backup_driver": "cinder.backup.drivers.ceph.CephBackupDriver",
            "backup_ceph_user": backends.ceph_user(cluster, user),
            "backup_ceph_pool": backends.ceph_pool(cluster, backups.rbd_pool)}


def sections(cluster: Cluster) -> dict[str, Section]:
    """One for each back end."""
    found: dict[str, Section] = {}
    for name, backend in of_cluster(cluster).items():
        options = {"volume_driver": _driver(backend), "volume_backend_name": name,
                   **_location(cluster, backend)}
        if not backend.is_clustered:
            options["backend_host"] = shared_host(cluster, name)
        if backend.zone:
            options["backend_availability_zone"] = backend.zone
        found[name] = options
    return found


def _driver(backend: VolumeBackend) -> str:
    return backend.driver or f"cinder.volume.drivers.{'rbd.RBDDriver' if backend.pool else 'nfs.NfsDriver'}"


def _location(cluster: Cluster, backend: VolumeBackend) -> Section:
    if backend.pool:
        user = backends.ceph_user(cluster, "cinder")
        # A standby's clones are flattened, after which Cinder would never delete their parent's snapshot.
        no_clones = {"rbd_max_clone_depth": 0} if cluster.sites else {}
        return {"rbd_pool": backends.ceph_pool(cluster, backend.pool), "rbd_ceph_conf": backends.CEPH_CONFIG,
                "rbd_user": user, "rbd_secret_uuid": backends.libvirt_secret(cluster, user),
                "report_discard_supported": True, **no_clones}
    if backend.nfs:
        host, _, path = backend.nfs.partition(":")
        # Snapshots, and so backups of attached volumes, need root's access to the share.
        return {"nas_host": host, "nas_share_path": path, "nfs_snapshot_support": True,
                "nas_secure_file_operations": "false", "nas_secure_file_permissions": "false"}
    return {}


def _extra_specs(name: str, backend: VolumeBackend) -> dict[str, str]:
    """Without the zone, Cinder looks for the back end in the default zone, and the volume fails."""
    zone = {"RESKEY:availability_zones": backend.zone} if backend.zone else {}
    return {"volume_backend_name": name, **zone}


def volume_types(site: Site, api_unit: str) -> tuple[ApiRecords, ...]:
    """With only the built-in back end, Cinder's own default type is enough."""
    spec = settings.spec_of(site.cluster)
    plain = [{"name": name, "extra_specs": _extra_specs(name, backend)}
             for name, backend in of_cluster(site.cluster).items()]
    types = plain if spec.volume_backends else []
    encrypted = [{**each, "name": ENCRYPTED_TYPE, "encryption": _LUKS} for each in plain[:1]
                 if "barbican" in spec.services]
    return (ApiRecords("volume types", [*types, *encrypted], "users choose a back end or encryption by type",
                       before_restart=(api_unit,)),) if types or encrypted else ()

"""Renders tempest.conf from what the cloud says about itself."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

# The plugins of Heat and Telemetry have no smoke tests, and Octavia's one needs layer 7. These stand in.
_STAND_INS = (
    r"heat_tempest_plugin\.tests\.api\.",
    r"telemetry_tempest_plugin\.(?:aodh\.api\.test_alarming_api|scenario\.test_gnocchi)\.",
    r"octavia_tempest_plugin\.tests\.scenario\..*\.test_"
    r"(?:load_balancer_ipv4_CRUD|TCP_SIP_pool_with_listener_CRUD|TCP_SIP_member_crud)\b",
)
SMOKE = rf"(?:\[.*\bsmoke\b.*\]|{'|'.join(_STAND_INS)})"
"""Matches the IDs of smoke tests, which end in their tags."""
PASSWORD_VARIABLES = ("OS_AUTH__ADMIN_PASSWORD", "OS_HEAT_PLUGIN__PASSWORD")
# Generous, because guests are emulated on a few shared cores. A timeout is no pass criterion here.
BUILD = {"build_timeout": 600, "build_interval": 3}
# Without it, Tempest skips every test that names a microversion.
MICROVERSIONS = {"max_microversion": "latest"}


@dataclass(frozen=True, slots=True)
class Cloud:
    """What ``prepare.py`` found or created."""

    services: Sequence[str]
    """The service types in the catalog."""
    images: Sequence[str] = ("", "")
    """The IDs of two guest images."""
    flavors: Sequence[str] = ("", "")
    """The IDs of two flavors."""
    computes: int = 0
    """How many compute nodes are up and enabled."""
    network_extensions: Sequence[str] = ()
    """Neutron's API extensions. Tempest's default, all, includes some that OVN lacks."""
    public_network: str = ""
    """The ID of the network for floating IPs."""
    volume_backups: bool = False
    """Whether cinder-backup runs."""


def selection(regex: str, *, smoke: bool) -> str:
    """The regular expression for ``tempest run``: tests that match ``regex``, and are smoke tests if so."""
    return f"^(?=.*{SMOKE})(?=.*(?:{regex}))" if smoke else regex or "."


def listed_tests(text: str) -> tuple[str, ...]:
    """The names in a list with one test ID per line. Their tags are dropped, because versions differ in them.
    """
    lines = (line.partition("#")[0].partition("[")[0].strip() for line in text.splitlines())
    return tuple(dict.fromkeys(filter(None, lines)))


def include_list(names: Sequence[str]) -> str:
    """The file for ``--include-list`` that selects exactly these tests."""
    return "".join(f"^{re.escape(name)}(\\[|$)\n" for name in names)


def tempest_conf(cloud: Cloud, credentials: Mapping[str, str], guest_user: str, directory: str, *,
                 local_disks: bool = False) -> str:
    """The configuration without the password, which oslo.config reads from ``PASSWORD_VARIABLES``.

    ``credentials`` are the admin's ``OS_*`` variables. ``directory`` takes the log and the lock files.
    """
    volume = next((kind for kind in ("block-storage", "volumev3") if kind in cloud.services), "")
    has_barbican = "key-manager" in cloud.services
    sections: dict[str, dict[str, object]] = {
        "DEFAULT": {"log_dir": directory, "log_file": "tempest.log"},
        "oslo_concurrency": {"lock_path": f"{directory}/locks"},
        "auth": {"admin_username": credentials["OS_USERNAME"],
                 "admin_project_name": credentials["OS_PROJECT_NAME"],
                 "admin_domain_name": credentials["OS_USER_DOMAIN_NAME"]},
        "identity": {"uri_v3": credentials["OS_AUTH_URL"], "region": credentials["OS_REGION_NAME"],
                     # Keystone's defaults, where Tempest's are DevStack's.
                     "user_lockout_failure_attempts": 0, "user_unique_last_password_count": 0,
                     **({"ca_certificates_file": ca} if (ca := credentials.get("OS_CACERT")) else {})},
        "identity-feature-enabled": {"security_compliance": True},
        "service-clients": {"http_timeout": 180},
        "service_available": {"nova": "compute" in cloud.services, "neutron": "network" in cloud.services,
                              "glance": "image" in cloud.services, "cinder": bool(volume),
                              "swift": "object-store" in cloud.services, "horizon": False,
                              "heat": "orchestration" in cloud.services, "aodh": "alarming" in cloud.services,
                              "gnocchi": "metric" in cloud.services, "barbican": has_barbican},
        "compute": {"image_ref": cloud.images[0], "image_ref_alt": cloud.images[1],
                    "flavor_ref": cloud.flavors[0], "flavor_ref_alt": cloud.flavors[1],
                    "min_compute_nodes": max(cloud.computes, 1), **MICROVERSIONS, **BUILD},
        "compute-feature-enabled": {
            "resize": True, "volume_backed_live_migration": True, "attach_encrypted_volume": has_barbican,
            "block_migration_for_live_migration": local_disks},
        # The default URLs are on the internet. Import tests need only something to download.
        "image": {"http_image": credentials["OS_AUTH_URL"], "http_qcow2_image": credentials["OS_AUTH_URL"],
                  "disk_formats": "raw", **BUILD},
        # Tests upload random bytes, which pass Glance's check of the format as raw. With True they skip.
        "image-feature-enabled": {"image_format_enforcement": False},
        "network": {"public_network_id": cloud.public_network, "floating_network_name": "public", **BUILD},
        "network-feature-enabled": {"api_extensions": ",".join(cloud.network_extensions),
                                    "floating_ips": bool(cloud.public_network),
                                    "port_security": "port-security" in cloud.network_extensions,
                                    "ipv6_subnet_attributes": True},
        "object-storage": {"reseller_admin_role": "admin"},
        "object-storage-feature-enabled": {"container_sync": False},
        "volume": {"catalog_type": volume or "block-storage", "storage_protocol": "ceph", **MICROVERSIONS,
                   **BUILD},
        "volume-feature-enabled": {"backup": cloud.volume_backups, "extend_attached_volume": True},
        "load_balancer": {"provider": "ovn", "enabled_provider_drivers": "ovn:OVN", "test_with_ipv6": False},
        "heat_plugin": {"auth_url": credentials["OS_AUTH_URL"], "region": credentials["OS_REGION_NAME"],
                        "username": credentials["OS_USERNAME"],
                        "project_name": credentials["OS_PROJECT_NAME"],
                        "user_domain_name": credentials["OS_USER_DOMAIN_NAME"],
                        "project_domain_name": credentials["OS_USER_DOMAIN_NAME"]},
        "telemetry_services": {"metric_backends": "gnocchi"},
        "validation": {"run_validation": True, "image_ssh_user": guest_user, "image_alt_ssh_user": guest_user,
                       "ssh_timeout": 600, "ping_timeout": 600, "connect_timeout": 120},
    }
    return "\n".join(f"[{name}]\n" + "".join(f"{key} = {str(value).replace('$', '$$')}\n"
                                             for key, value in options.items())
                     for name, options in sections.items())

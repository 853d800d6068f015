"""SSH between computes, for live migration and resize.

A second sshd admits only the user nova, with a key and a host key that all computes share. The key
has a forced command.
"""

from __future__ import annotations

import shlex

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Node
from fournines.layers.common import oslo, second_sshd
from fournines.layers.common.layer import Site
from fournines.layers.common.second_sshd import text

UNIT, PORT = "fournines-nova-ssh.service", 8022
SECRET = "compute.migration"  # noqa: S105 - its name in the secret store
URI = "qemu+ssh://nova@%s/system"
STATE_PATH = "/var/lib/nova"
COMMAND = "/usr/lib/fournines/migration_command.py"
_FOLDER = "/etc/fournines/nova-ssh"
_CONFIG, _HOST_KEY = f"{_FOLDER}/sshd_config", f"{_FOLDER}/host_key"
_AUTHORIZED = f"{_FOLDER}/authorized_keys"
USER_KEY, _KNOWN_HOSTS = f"{_FOLDER}/user_key", f"{_FOLDER}/known_hosts"
_UNIT_FILE = f"/etc/systemd/system/{UNIT}"
SERVER_FILES = (_CONFIG, _HOST_KEY, _UNIT_FILE)


def _instances_path(site: Site, node: Node) -> str:
    def value(name: str, default: str) -> str:
        return (default, *oslo.configured(site.cluster, (node,), "nova", name))[-1]

    path = value("instances_path", "$state_path/instances")
    return path.replace("$state_path", value("state_path", STATE_PATH))


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Both ends. The client settings are system-wide, because libvirtd connects as root and Nova as nova."""
    (user_key, user_public), (host_key, host_public) = (
        second_sshd.key_pair(site.secret(SECRET), purpose) for purpose in ("user", "host"))
    sources = ",".join(map(str, site.cluster.networks["management"].subnets))
    command = shlex.join((COMMAND, _instances_path(site, node)))
    return (
        NodeFile(USER_KEY, user_key, 0o600, "nova", "nova", secret=True),
        NodeFile(_HOST_KEY, host_key, 0o600, secret=True),
        script("nova_compute", COMMAND),
        NodeFile(_AUTHORIZED, text(f'restrict,from="{sources}",command="{command}" {user_public}')),
        NodeFile(_KNOWN_HOSTS, text(f"nova {host_public}")),
        NodeFile("/etc/ssh/ssh_config.d/fournines-nova.conf", text(
            "Match user nova", f"    Port {PORT}", f"    IdentityFile {USER_KEY}", "    HostKeyAlias nova",
            f"    UserKnownHostsFile {_KNOWN_HOSTS}", "    StrictHostKeyChecking yes", "    BatchMode yes")),
        NodeFile(_CONFIG, text(
            f"ListenAddress {node.management}:{PORT}", f"HostKey {_HOST_KEY}", "AllowUsers nova",
            f"AuthorizedKeysFile {_AUTHORIZED}", "AuthenticationMethods publickey", "UsePAM yes",
            "PidFile none", "Subsystem sftp internal-sftp")),
        NodeFile(_UNIT_FILE, second_sshd.unit(site, "SSH for Nova's migrations", _CONFIG)),
    )

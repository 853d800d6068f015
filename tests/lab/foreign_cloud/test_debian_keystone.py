"""``drill observe`` on a Keystone that only Debian's package and keystone-manage have set up."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from fournines.operations.context import open_cluster
from lab.conftest import connect, eventually, on
from lab.controlplane import EXAMPLE, ControlPlane, removed_afterwards
from lab.foreign_cloud.member import NAME, PASSWORD, Member, assert_one_error, finish, in_own_folder, rows_of

# A Zed lab's image has the package. Nothing is applied to its machines.
SET_UP = """set -e; mkdir /srv/keystone; cd /srv/keystone
cat > keystone.conf <<END
[database]
connection = sqlite:////srv/keystone/keystone.db
[fernet_tokens]
key_repository = /srv/keystone/keys
[fernet_receipts]
key_repository = /srv/keystone/keys
END
manage="keystone-manage --config-file keystone.conf"
$manage db_sync
$manage fernet_setup --keystone-user root --keystone-group root
$manage bootstrap --bootstrap-username "$2" --bootstrap-password "$3" --bootstrap-project-name "$2" \\
    --bootstrap-role-name observer --bootstrap-public-url "http://$1:5000/v3"
systemd-run -E OS_KEYSTONE_CONFIG_DIR=$PWD keystone-wsgi-public --host "$1" --port 5000
"""


@pytest.fixture(scope="module")
def member(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Member]:
    plane = ControlPlane(tmp_path_factory.mktemp("keystone") / "cluster.yaml")
    example = EXAMPLE.with_name("three-controllers-zed.yaml").read_text()
    plane.file.write_text(example.replace("cluster: demo", "cluster: foreignkeystone"))
    node = open_cluster(plane.file).cluster.nodes[0]
    address = str(node.management)

    def listens() -> bool:
        try:
            connect(plane.lab, address, 5000, 5.0).close()
        except OSError:
            return False
        return True

    with removed_afterwards(plane):
        booted = plane.run("lab", "up", "--machines-only", plane.file, timeout_s=3600)
        assert booted.code == 0, booted.out + booted.err
        on(plane.lab, node.name, "sh", "-c", SET_UP, "sh", address, NAME, PASSWORD)
        eventually(listens, "Keystone listens")
        with in_own_folder(plane.lab.inside()) as made:
            made.write_clouds(f"http://{address}:5000/v3")
            yield made


@pytest.mark.parametrize("cloud", ["app", "password"])
def test_it_measures_tokens(member: Member, cloud: str) -> None:
    rows = rows_of(finish(member.observe(cloud, "--watch", "10s")))
    assert {path: row["failed"] for path, row in rows.items()} == {"Keystone token": 0, "TCP connect": 0}


def test_a_wrong_password_gives_one_error(member: Member) -> None:
    assert_one_error(finish(member.observe("typo")), "refuses the credentials")

"""A cloud with a site's logins, log server, zones, network features and DNS. One lab serves all tests, in
this order."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from fournines.lab.client import client_argv
from fournines.operations.context import open_cluster
from lab.cloud import create_instance, host_of, in_guest, ssh_words
from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, Done, up_and_applied
from lab.labs import WITHOUT_CEPH
from lab.optional_services import web
from lab.optional_services.client import (
    CONTROLLERS,
    NAME,
    PUBLIC_VIP,
    client,
    eventually,
    openstack,
    shown,
    wait_for,
)
from lab.site_features import company

CHANGES = {
    "cluster: cloud": "cluster: sitetest",
    **WITHOUT_CEPH,
    "tunnel: 10.0.53.21}": "tunnel: 10.0.53.21, external: 172.24.4.21}",
    "tunnel: 10.0.53.22}": "tunnel: 10.0.53.22, external: 172.24.4.22}",
    "  host: {}": f"  host:\n    log_server: tls://{company.NAME}\n"
                  f"    hosts: {{{company.NAME}: {company.ADDRESS}}}",
    "  ovn:\n": "  ovn:\n    dns_domain: cloud.internal\n    distributed_floating_ips: true\n",
    "neutron]": f"""neutron, designate, horizon]
    availability_zones: rack
    ldap_domains:
      corp:
        urls: ["ldaps://{company.NAME}:1", "ldaps://{company.NAME}"]
        users: ou=people,{company.SUFFIX}
        groups: ou=groups,{company.SUFFIX}
        bind_dn: cn=keystone,{company.SUFFIX}
        ca: company-ca.pem
    openid_connect:
      issuer: {company.ISSUER}
      client_id: openstack
      user_claim: username
      scopes: [openid]
      ca: company-ca.pem""",
}


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with pytest.MonkeyPatch.context() as patch:
        for secret in ("LDAP_CORP", "OPENID_CLIENT"):
            patch.setenv(f"FOURNINES_SECRET_{secret}", company.PASSWORD)
        with up_and_applied(tmp_path_factory.mktemp("site"), EXAMPLE.with_name("cloud.yaml"), CHANGES,
                            write_files=company.write_certificates, reapply=False) as made:
            yield made


@pytest.fixture(scope="module")
def servers(plane: ControlPlane, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The folder of the company's running servers."""
    folder, work = plane.file.parent, tmp_path_factory.mktemp("company")
    commands = (company.directory(folder, work), company.identity_provider(folder, work),
                company.log_server(work, plane.secrets()["tls.ca"]))
    with company.running(*(client_argv(open_cluster(plane.file).cluster, each) for each in commands)):
        eventually(lambda: provider(plane, "configure", f"https://{NAME}:5001/v3/redirect_uri") == "",
                   "Glewlwyd did not start", 2.0)
        yield work


@pytest.fixture(scope="module")
def address(plane: ControlPlane) -> str:
    return create_instance(plane, with_volume=False)


def provider(plane: ControlPlane, command: str, argument: str) -> str:
    return client(plane, *company.PROVIDER, command, company.ISSUER, company.PASSWORD, "company-ca.pem",
                  argument)


def as_user(plane: ControlPlane, command: str, **variables: str) -> Done:
    """The client with only these variables. It trusts the cloud's CA and the company's."""
    settings = (f"OS_{name.upper()}={value}" for name, value in variables.items())
    script = ('cat "$OS_CACERT" company-ca.pem >both.pem; '
              'exec env -i PATH="$PATH" OS_CACERT=both.pem OS_IDENTITY_API_VERSION=3 "$@"')
    return plane.run("lab", "run", "--cluster", plane.file, "--", "sh", "-c", script, "sh", *settings,
                     "openstack", *command.split())


def resolves(plane: ControlPlane, name: str, desired: str, server: str = PUBLIC_VIP) -> None:
    eventually(lambda: client(plane, "dig", "+short", f"@{server}", name) == desired, f"{name} at {server}",
               3.0)


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_an_ldap_user_gets_the_role_of_their_group(plane: ControlPlane, servers: Path) -> None:
    openstack(plane, "project create --or-show --domain corp staff")
    openstack(plane, "role add --project staff --project-domain corp --group testers --group-domain corp "
                     "member")
    login = {"auth_url": f"https://{NAME}:5000/v3", "username": "tester", "user_domain_name": "corp",
             "project_name": "staff", "project_domain_name": "corp"}
    done = as_user(plane, "server list", **login, password=company.PASSWORD)
    assert done.code == 0, done.err
    assert "401" in as_user(plane, "server list", **login, password="wrong").err


def test_openid_connect_logs_in_to_the_client(plane: ControlPlane, servers: Path) -> None:
    login = {"auth_url": f"https://{NAME}:5001/v3", "auth_type": "v3oidcpassword", "protocol": "openid",
             "identity_provider": "company", "username": "tester", "password": company.PASSWORD,
             "client_secret": company.PASSWORD, "openid_scope": "openid",
             "access_token_endpoint": f"{company.ISSUER}/token"}
    assert "401" in as_user(plane, "token issue", **login, client_id="another").err
    first = as_user(plane, "token issue -fvalue -cuser_id", **login, client_id="openstack")
    assert first.code == 0, first.err
    openstack(plane, "project create --or-show --domain company federated")
    openstack(plane, f"role add --project federated --project-domain company --user {first.out.strip()} "
                     "member")
    done = as_user(plane, "server list", **login, client_id="openstack", project_name="federated",
                   project_domain_name="company")
    assert done.code == 0, done.err


def test_openid_connect_logs_in_to_the_dashboard(plane: ControlPlane, servers: Path) -> None:
    page = provider(plane, "browse", f"https://{NAME}")
    assert "tester" in page
    assert "federated" in page


def test_claims_in_headers_log_nobody_in(plane: ControlPlane) -> None:
    for port in (5000, 5001):
        url = f"https://{NAME}:{port}/v3/OS-FEDERATION/identity_providers/company/protocols/openid/auth"
        assert client(plane, "sh", "-c", 'curl -s --cacert "$OS_CACERT" -o /dev/null -w "%{http_code}" '
                      '-H "OIDC-sub: a" -H "OIDC-username: a" "$0"', url) == "401"


def test_every_journal_arrives(plane: ControlPlane, servers: Path) -> None:
    """Also what was logged before the server started."""
    def senders() -> set[str]:
        text = (servers / "syslog").read_text(errors="replace") if (servers / "syslog").exists() else ""
        return set(re.findall(r"(?m)^<\d+>1 \S+ (\S+) .*Startup finished", text))

    eventually(lambda: senders() == {*CONTROLLERS, "cmp1", "cmp2"}, "a node's boot is missing", 5.0)


def test_the_instance_is_in_its_rack_s_zone_and_its_compute_has_the_floating_ip(plane, address) -> None:
    server = shown(plane, "server show test")
    assert server["OS-EXT-AZ:availability_zone"] == server["OS-EXT-SRV-ATTR:host"].replace("cmp", "r")
    zones = {each["Zone Name"] for each in shown(plane, "availability zone list --network")}
    assert zones == {"r1", "r2", "r3"}
    assert in_guest(plane, address, "echo reached") == "reached"
    own_mac = on(plane.lab, "ctl1", "ovn-nbctl", "--no-leader-only", "--bare", "--columns=external_mac",
                 "find", "NAT", f"external_ip={address}")
    assert f"lladdr {own_mac} " in client(plane, "ip", "neighbour", "show", address)


def test_qos_a_trunk_and_port_forwarding(plane: ControlPlane, address: str) -> None:
    for command in ("network qos policy create slow",
                    "network qos rule create --type bandwidth-limit --max-kbps 8000 --egress slow",
                    "port set --qos-policy slow test", "network create tagged",
                    "port create --network test parent", "port create --network tagged child",
                    "network trunk create --parent-port parent "
                    "--subport port=child,segmentation-type=vlan,segmentation-id=7 trunk"):
        openstack(plane, command)
    assert [each["segmentation_id"] for each in shown(plane, "network trunk show trunk")["sub_ports"]] == [7]
    rules = on(plane.lab, host_of(plane), "ovs-ofctl", "-OOpenFlow15", "dump-meters", "br-int")
    assert "rate=8000" in rules

    inside = shown(plane, "port show test")["fixed_ips"][0]["ip_address"]
    shared = shown(plane, "floating ip create public")["floating_ip_address"]
    with ExitStack() as undo:
        openstack(plane, f"floating ip unset --port {address}")   # a port has one or the other
        undo.callback(openstack, plane, f"floating ip set --port test {address}")
        undo.callback(openstack, plane, f"floating ip delete {shared}")
        rule = shown(plane, f"floating ip port forwarding create --port test --internal-ip-address {inside} "
                            "--internal-protocol-port 22 --external-protocol-port 2222 --protocol tcp "
                            f"{shared}")
        undo.callback(openstack, plane, f"floating ip port forwarding delete {shared} {rule['id']}")
        ssh, *rest = ssh_words(plane, shared, "echo reached")
        eventually(lambda: client(plane, ssh, "-p2222", *rest) == "reached", "the forwarded port", 3.0)


def test_the_instance_resolves_its_own_name_and_gets_an_ipv6_address(plane, address) -> None:
    inside = shown(plane, "port show test")["fixed_ips"][0]["ip_address"]
    assert inside in in_guest(plane, address, "nslookup -type=a test.cloud.internal 172.24.4.1")
    openstack(plane, "subnet create --network test --ip-version 6 --subnet-range fd00:20::/64 "
                     "--ipv6-ra-mode slaac --ipv6-address-mode slaac six")
    openstack(plane, "router add subnet test six")
    solicit = "sudo sh -c 'for n in 1 0; do echo $n >/proc/sys/net/ipv6/conf/eth0/disable_ipv6; done'"
    ping = "sleep 8; ping -6 -c1 fd00:20:: && ip -6 address"   # the gateway has the prefix as its address
    assert "fd00:20:" in in_guest(plane, address, f"{solicit}; {ping}")


def test_a_floating_ip_and_a_port_get_dns_records(plane: ControlPlane) -> None:
    openstack(plane, "zone create --email hostmaster@example.org tenant.example.org.")
    wait_for(plane, "zone show tenant.example.org.", "ACTIVE")
    floating = shown(plane, "floating ip create --dns-domain tenant.example.org. --dns-name www public")
    resolves(plane, "www.tenant.example.org", floating["floating_ip_address"])
    openstack(plane, "network create published")
    openstack(plane, "subnet create --network published --subnet-range 10.30.0.0/24 "
                     "--dns-publish-fixed-ip own")
    port = shown(plane, "port create --network published --dns-domain tenant.example.org. --dns-name db db")
    resolves(plane, "db.tenant.example.org", port["fixed_ips"][0]["ip_address"])


def test_dns_works_with_a_controller_off_which_later_gets_the_new_zone(plane: ControlPlane) -> None:
    machine = plane.lab.machine(web.vip_holder(plane))
    machine.power_off()
    eventually(lambda: "down" in {each["State"] for each in shown(plane, "compute service list")},
               "Nova did not notice", 5.0)
    assert "10.30.0." in client(plane, "dig", "+short", f"@{PUBLIC_VIP}", "db.tenant.example.org")
    openstack(plane, "zone create --email hostmaster@example.org later.example.org.")
    openstack(plane, "recordset create --type A --record 192.0.2.7 later.example.org. www")
    resolves(plane, "www.later.example.org", "192.0.2.7")

    machine.power_on()
    machine.wait_up()
    plane.wait_healthy()
    for number in (1, 2, 3):
        resolves(plane, "www.later.example.org", "192.0.2.7", f"198.51.100.1{number}")

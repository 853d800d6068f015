"""Members whose roles come from a group in LDAP or at an OpenID provider. The lab has no computes, but short
tokens and a lockout, which no shared lab could have."""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial

import pytest

from fournines.lab.client import client_argv
from fournines.operations.context import open_cluster
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.optional_services.client import client, eventually
from lab.rest import BARBICAN, HEAT, KEYSTONE, OPENID, PASSWORD, Cloud, User, new_member
from lab.site_features import company

ADDRESS, PROJECT = "192.168.42.254", "staff"
ISSUER = company.ISSUER.replace(company.ADDRESS, ADDRESS)
TOKEN_S, LOCKOUT = 180, 3
CHANGES = {
    "cluster: demo": "cluster: membertest", "recover_within: 5s": "recover_within: 30s",
    "  images: ": "  # images: ",
    "{services: [keystone, glance], quotas: false, scratch: false}": f"""
    services: [keystone, barbican, heat]
    workers: 1
    quotas: false
    ldap_domains:
      corp:
        urls: ["ldaps://{ADDRESS}"]
        users: ou=people,{company.SUFFIX}
        groups: ou=groups,{company.SUFFIX}
        bind_dn: cn=keystone,{company.SUFFIX}
        ca: company-ca.pem
    openid_connect:
      issuer: {ISSUER}
      client_id: openstack
      user_claim: username
      groups_claim: username   # Glewlwyd has no groups, so each user is in one of their own name
      scopes: [openid]
      ca: company-ca.pem
config:
  keystone:
    token: {{expiration: {TOKEN_S}}}
    security_compliance: {{lockout_failure_attempts: {LOCKOUT}}}"""}
TEMPLATE = {"heat_template_version": "2021-04-16", "resources": {
    "pause": {"type": "OS::Heat::Delay", "properties": {"min_wait": TOKEN_S + 5}},
    "late": {"type": "OS::Barbican::Secret", "depends_on": "pause",
             "properties": {"payload": "text", "payload_content_type": "text/plain"}}}}


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with pytest.MonkeyPatch.context() as patch:
        for secret in ("LDAP_CORP", "OPENID_CLIENT"):
            patch.setenv(f"FOURNINES_SECRET_{secret}", company.PASSWORD)
        with up_and_applied(tmp_path_factory.mktemp("members"), EXAMPLE, CHANGES, reapply=False,
                            write_files=partial(company.write_certificates, address=ADDRESS)) as made:
            yield made


@pytest.fixture(scope="module")
def cloud(plane: ControlPlane, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cloud]:
    """With the company's servers, and a project in which both groups have the role member."""
    folder, work = plane.file.parent, tmp_path_factory.mktemp("company")
    commands = (company.directory(folder, work, ADDRESS), company.identity_provider(folder, work, ADDRESS))
    configure = (*company.PROVIDER, "configure", ISSUER, company.PASSWORD, "company-ca.pem",
                 f"https://192.168.42.101:{OPENID}/v3/redirect_uri")
    with company.running(*(client_argv(open_cluster(plane.file).cluster, command) for command in commands)):
        eventually(lambda: client(plane, *configure) == "", "Glewlwyd did not start", 2.0)
        admin = Cloud(plane).administrator()
        directory, provider = (admin.find("domain", f"name={name}")["id"] for name in ("corp", "company"))
        listed = admin.find("group", f"name=testers&domain_id={directory}")["id"]
        project = admin.create("project", name=PROJECT, domain_id="default")
        claimed = admin.create("group", name="tester", domain_id=provider)
        for group in (listed, claimed):
            admin.make_member("group", group, project)
        yield admin.cloud
        for path in (f"/v3/groups/{claimed}", f"/v3/projects/{project}"):
            admin.cloud.administrator().send("DELETE", KEYSTONE, path).ok()


def ldap_member(plane: ControlPlane, cloud: Cloud) -> User:
    return User(cloud, cloud.log_in("tester", company.PASSWORD, PROJECT, "corp"))


def openid_member(plane: ControlPlane, cloud: Cloud) -> User:
    grant = f"grant_type=password&scope=openid&username=tester&password={company.PASSWORD}"
    issued = client(plane, "curl", "-fsS", "--cacert", "company-ca.pem", "--user",
                    f"openstack:{company.PASSWORD}", "--data", grant, f"{ISSUER}/token")
    login = cloud.send("POST", OPENID, "/v3/OS-FEDERATION/identity_providers/company/protocols/openid/auth",
                       headers={"Authorization": f"Bearer {json.loads(issued)['access_token']}"})
    login.ok()
    return User(cloud, cloud.authenticate("token", {"id": login.headers["X-Subject-Token"]}, PROJECT))


@pytest.mark.parametrize("log_in", [ldap_member, openid_member])
def test_an_application_credential_has_the_role_of_the_group(plane, cloud: Cloud, log_in) -> None:
    member, kind = log_in(plane, cloud), "application_credential"
    created = member.send("POST", KEYSTONE, f"/v3/users/{member.id}/{kind}s",
                          {kind: {"name": "ci"}}).ok()[kind]
    program = User(cloud, cloud.authenticate(kind, {"id": created["id"], "secret": created["secret"]}))
    assert "member" in [role["name"] for role in program.described["roles"]]
    program.send("GET", BARBICAN, "/v1/secrets").ok()


def test_stacks_outlive_the_tokens_of_both_members(plane: ControlPlane, cloud: Cloud) -> None:
    owners = {"ldap": ldap_member(plane, cloud), "openid": openid_member(plane, cloud)}
    path = f"/v1/{owners['ldap'].project}/stacks"
    for name, owner in owners.items():
        owner.send("POST", HEAT, path, {"stack_name": name, "template": TEMPLATE}).ok()

    def finished() -> list[dict]:
        stacks = ldap_member(plane, cloud).send("GET", HEAT, path).ok()["stacks"]
        return [] if any("IN_PROGRESS" in stack["stack_status"] for stack in stacks) else stacks

    stacks = eventually(finished, "the stacks are still in progress", 10.0)
    assert [stack["stack_status"] for stack in stacks] == ["CREATE_COMPLETE"] * 2, stacks
    assert [owner.send("GET", HEAT, path).status for owner in owners.values()] == [401, 401]


def test_wrong_passwords_lock_a_person_out_but_no_service(plane: ControlPlane) -> None:
    with new_member(plane) as member:
        for user, password, status in ((member.described["user"]["name"], PASSWORD, 401),
                                       ("heat", plane.secrets()["api.heat.identity"], 201)):
            for _ in range(LOCKOUT):
                assert member.cloud.log_in(user, "wrong").status == 401
            assert member.cloud.log_in(user, password).status == status

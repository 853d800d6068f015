"""LDAP domains. Their settings are in Keystone's database, so a change needs no restart."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster
from fournines.layers.api import settings
from fournines.layers.api.services.service import ApiRecords
from fournines.layers.api.specs.logins import LdapDomain
from fournines.layers.layer import Site
from fournines.layers.oslo import Section

AUTHORITIES = "/etc/keystone/ldap-ca.pem"
_CONNECT_S = 5   # then the next server is tried


def secrets(cluster: Cluster) -> Iterator[SecretNeed]:
    """The operator provides all of them."""
    for name, domain in settings.spec_of(cluster).ldap_domains.items():
        if domain.bind_dn:
            yield SecretNeed(f"ldap.{name}", SecretKind.GIVEN)
        if domain.ca:
            yield SecretNeed(f"ldap.{name}.ca", SecretKind.GIVEN, file=domain.ca, must_contain="CERTIFICATE")


def identity_options(cluster: Cluster) -> Section:
    """For Keystone's ``[identity]``."""
    enabled = {"domain_specific_drivers_enabled": True, "domain_configurations_from_database": True}
    return enabled if settings.spec_of(cluster).ldap_domains else {}


def files(site: Site) -> tuple[NodeFile, ...]:
    """One file with every domain's CA, because libldap has one setting for the whole process."""
    pems = [site.secret(need.name).strip() + "\n" for need in secrets(site.cluster) if need.file]
    return (NodeFile(AUTHORITIES, "".join(pems).encode()),) if pems else ()


def _config(site: Site, name: str, domain: LdapDomain) -> dict[str, object]:
    login = {"user": domain.bind_dn, "password": site.secret(f"ldap.{name}")} if domain.bind_dn else {}
    authorities = AUTHORITIES if domain.ca else site.distribution.layout.trust_bundle
    return {"identity": {"driver": "ldap"}, "ldap": {
        "url": ",".join(domain.urls), **login, "user_tree_dn": domain.users,
        "group_tree_dn": domain.groups or domain.users, "query_scope": "sub",
        "pool_connection_timeout": _CONNECT_S, "chase_referrals": False,
        "page_size": 500,   # directories refuse longer lists
        **({"tls_cacertfile": authorities} if domain.is_encrypted else {}), **domain.options}}


def records(site: Site) -> tuple[ApiRecords, ...]:
    """The domains with their settings."""
    desired = {name: _config(site, name, domain)
               for name, domain in settings.spec_of(site.cluster).ldap_domains.items()}
    return (ApiRecords("LDAP domains", desired, "their users log in with the directory's password"),
            ) if desired else ()

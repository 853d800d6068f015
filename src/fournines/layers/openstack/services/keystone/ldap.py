"""LDAP domains. Their settings are in Keystone's database, so a change needs no restart."""

from __future__ import annotations

import re
from collections.abc import Iterator

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster
from fournines.distros.options import options_of
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import Section
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import ApiRecords
from fournines.layers.openstack.specs.logins import LdapDomain

AUTHORITIES = "/etc/keystone/ldap-ca.pem"
_CONNECT_S = 5   # python-ldap connects twice, and then the next server is tried
_LIFETIME_S = 60   # for this long, the pool goes on using a connection to a server that has fallen silent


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


def sections(cluster: Cluster) -> dict[str, Section]:
    """For keystone.conf. Keystone's own list lacks options such as group_ad_nesting, and this replaces it."""
    if not settings.spec_of(cluster).ldap_domains:
        return {}
    names = sorted(name for name in options_of("keystone").known["ldap"] if name != "password")
    return {"domain_config": {"additional_whitelisted_options": f"ldap:[{','.join(names)}]"}}


def files(site: Site) -> tuple[NodeFile, ...]:
    """One file with every domain's CA, because libldap has one setting for the whole process."""
    pems = [site.secret(need.name).strip() + "\n" for need in secrets(site.cluster) if need.file]
    return (NodeFile(AUTHORITIES, "".join(pems).encode()),) if pems else ()


def _literal(option: str, value: object) -> object:
    r"""Keystone expands ``%(name)s`` except in the password, and oslo.config then expands ``$name``. It first
    turns ``\$`` into ``$$``, so only that form keeps a backslash in front."""
    if not isinstance(value, str):
        return value
    text = value if option == "password" else value.replace("%", "%%")
    return re.sub(r"(\\?)\$", lambda dollar: r"\\$" if dollar[1] else "$$", text)


def _config(site: Site, name: str, domain: LdapDomain) -> dict[str, object]:
    login = {"user": domain.bind_dn, "password": site.secret(f"ldap.{name}")} if domain.bind_dn else {}
    authorities = AUTHORITIES if domain.ca else site.distribution.layout.trust_bundle
    options = {
        "url": ",".join(domain.urls), **login, "user_tree_dn": domain.users,
        "group_tree_dn": domain.groups or domain.users, "query_scope": "sub",
        "pool_connection_timeout": _CONNECT_S, "chase_referrals": False,
        "pool_retry_max": 1,   # ldappool and python-ldap each repeat that often, for every server
        "pool_connection_lifetime": _LIFETIME_S,
        "page_size": 500,   # directories refuse longer lists
        **({"tls_cacertfile": authorities} if domain.is_encrypted else {}), **domain.options}
    return {"identity": {"driver": "ldap"},
            "ldap": {option: _literal(option, value) for option, value in options.items()}}


def records(site: Site, needs: tuple[str, ...] = ()) -> tuple[ApiRecords, ...]:
    """The domains with their settings. ``needs`` are the steps after which Keystone has ``sections``."""
    desired = {name: _config(site, name, domain)
               for name, domain in settings.spec_of(site.cluster).ldap_domains.items()}
    return (ApiRecords("LDAP domains", desired, "their users log in with the directory's password",
                       needs=needs),) if desired else ()

"""The settings of logins through a company's directory or identity provider."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated

from fournines.cluster.changes.impact import Case, Harmless, disruptive
from fournines.cluster.notation import LABEL_PATTERN, Wrong, shown

_HOST = r"[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?"
_CLAIM = r"[A-Za-z][A-Za-z0-9_-]*"
_OTHER_USERS = disruptive("users and groups that get another ID lose their roles")
_OTHER_PROVIDER = disruptive("its users get the roles of the former provider's users with the same subject")
_SHORTER = disruptive("the application credentials and Heat stacks of users who have not logged in within "
                      "that time lose their groups' roles",
                      case=Case("lowering it", lambda edit: edit.after < edit.before))
_RENAMED = disruptive("users get new accounts without roles, in a domain of the new name")
_OWN_OPTIONS = ("url", "user", "password", "user_tree_dn", "group_tree_dn", "tls_cacertfile")


@dataclass(frozen=True, slots=True)
class LdapDomain:
    """A Keystone domain whose users and groups are in an LDAP directory. Keystone only reads it.

    urls: the directory's servers, tried in this order. users: the DN below which the users are.
    groups: the DN below which the groups are. bind_dn: the account that searches them. Its password is the
    secret ldap.NAME. ca: a PEM file with the servers' CA, unless the nodes trust it already.
    options: further options of Keystone's section [ldap], such as user_id_attribute.
    """

    urls: Harmless[tuple[str, ...]]
    users: Annotated[str, _OTHER_USERS]
    groups: Annotated[str, _OTHER_USERS] = ""
    bind_dn: Harmless[str] = ""
    ca: Harmless[str] = ""
    options: Annotated[Mapping[str, str | bool | int], _OTHER_USERS] = field(default_factory=dict)

    def __post_init__(self) -> None:
        for url in self.urls or ("",):
            if not re.fullmatch(f"ldaps?://{_HOST}", url):
                raise Wrong(f"has the URL {shown(url)}", "write urls: [ldaps://ldap.example.org]")
        if "=" not in self.users:
            raise Wrong(f"has users {shown(self.users)}", "write a DN such as ou=people,dc=example,dc=org")
        for name in self.options.keys() & _OWN_OPTIONS:
            raise Wrong(f"has {name} under options", "use urls, users, groups, bind_dn or ca, and store the "
                                                     "password with fournines import-secrets")
        if self.ca and not self.is_encrypted:
            raise Wrong("has a ca, but does not use TLS", "write ldaps:// URLs, or use_tls: true in options")

    @property
    def is_encrypted(self) -> bool:
        """Whether it uses LDAPS or StartTLS."""
        return all(url.startswith("ldaps:") for url in self.urls) or self.options.get("use_tls") is True


@dataclass(frozen=True, slots=True)
class OpenIdConnect:
    """Logins through an OpenID Connect provider, for the client and the dashboard.

    issuer: the provider's URL, without /.well-known. client_id: the cloud's client there. Its secret is the
    secret openid.client. name: of the identity provider and of its domain in Keystone.
    user_claim: the claim with a user's name. groups_claim: the claim with their groups. A user is a member
    of those that exist in the domain. scopes: what the dashboard's login asks for.
    ca: a PEM file with the provider's CA, unless the nodes trust it already.
    membership_days: how long after a user's last login their groups still count for their application
    credentials and Heat stacks, even if the provider has removed the user. With 0 they count only for logins.
    """

    issuer: Annotated[str, _OTHER_PROVIDER]
    client_id: Harmless[str]
    name: Annotated[str, _RENAMED] = "company"
    user_claim: Harmless[str] = "preferred_username"
    groups_claim: Harmless[str] = "groups"
    scopes: Harmless[tuple[str, ...]] = ("openid", "profile")
    ca: Harmless[str] = ""
    membership_days: Annotated[int, _SHORTER] = 1

    def __post_init__(self) -> None:
        for key, value, pattern, example in (
                ("issuer", self.issuer, rf"https://{_HOST}(/[\w.~/-]*)?", "https://login.example.org/realms/a"),
                ("client_id", self.client_id, r"\w[\w.:@/-]*", "openstack"),
                ("name", self.name, LABEL_PATTERN, "company"),
                ("user_claim", self.user_claim, _CLAIM, "preferred_username"),
                ("groups_claim", self.groups_claim, _CLAIM, "groups"),
                *(("the scope", scope, r"[\w.:/-]+", "profile") for scope in self.scopes)):
            if not re.fullmatch(pattern, value, re.ASCII):
                raise Wrong(f"has {key} {shown(value)}", f"write something like {example}")
        if "openid" not in self.scopes:
            raise Wrong("has scopes without openid", "add openid")
        if not 0 <= self.membership_days <= 3650:
            raise Wrong(f"has membership_days {self.membership_days}", "write 0 to 3650")

    @property
    def metadata_url(self) -> str:
        """The provider's discovery document."""
        return f"{self.issuer.rstrip('/')}/.well-known/openid-configuration"

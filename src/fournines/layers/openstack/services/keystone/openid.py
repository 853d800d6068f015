"""OpenID Connect: Apache with mod_auth_openidc, as a second way into each Keystone, on a port of its own.

Apache passes the claims over a Unix socket as WSGI variables, which no HTTP header can imitate. Sessions are
in encrypted cookies, so any controller can finish a login.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster, Node
from fournines.formats.document import notice, writable
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import Section
from fournines.layers.openstack import settings, units
from fournines.layers.openstack.service import ApiRecords, Frontend
from fournines.layers.openstack.specs.logins import OpenIdConnect

UNIT, PORT, PROTOCOL = "keystone-openid.service", 5001, "openid"
CONFIG, AUTHORITY = "/etc/keystone/fournines-openid.httpd", "/etc/keystone/openid-ca.pem"
SOCKET = "/run/keystone/openid.sock"
CLIENT_SECRET, COOKIE_SECRET = "openid.client", "api.keystone.openid-cookies"
FRONTEND = Frontend("keystone-openid", UNIT, PORT, "/healthcheck", public=True)
_PREFIX = "OIDC-"
_MODULES = ("mpm_event", "authn_core", "authz_core", "authz_user", "auth_openidc", "proxy", "proxy_uwsgi")


def url(site: Site) -> str:
    """Keystone's URL for these logins."""
    return f"{site.cluster.tls.scheme}://{settings.public_host(site)}:{PORT}/v3"


def secrets(cluster: Cluster) -> Iterator[SecretNeed]:
    """The operator provides all but the key of the cookies."""
    if provider := settings.spec_of(cluster).openid_connect:
        yield SecretNeed(CLIENT_SECRET, SecretKind.GIVEN)
        yield SecretNeed(COOKIE_SECRET, SecretKind.PASSWORD)
        if provider.ca:
            yield SecretNeed("openid.ca", SecretKind.GIVEN, file=provider.ca, must_contain="CERTIFICATE")


def sections(site: Site) -> dict[str, Section]:
    """For keystone.conf. The default method external would take the provider's user for a local one, so ours
    takes its place. The others keep theirs, because a token records its methods by position."""
    spec = settings.spec_of(site.cluster)
    dashboard = f"{site.cluster.tls.scheme}://{settings.public_host(site)}/auth/websso/"
    methods = (PROTOCOL, "password", "token", "oauth1", "mapped", "application_credential",
               *site.release.further_auth_methods)
    return {"auth": {"methods": ",".join(methods)},
            "federation": {"assertion_prefix": _PREFIX,
                           "default_authorization_ttl": spec.openid_connect.membership_days * 24 * 60,
                           **({"trusted_dashboard": dashboard} if "horizon" in spec.services else {})},
            } if spec.openid_connect else {}


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Apache's configuration and unit."""
    provider = settings.spec_of(site.cluster).openid_connect
    if provider is None:
        return ()
    return (NodeFile(CONFIG, _config(site, node, provider).encode(), 0o640, "root", "keystone", secret=True),
            *((NodeFile(AUTHORITY, site.secret("openid.ca").encode()),) if provider.ca else ()),
            units.companion_file(site, UNIT, "keystone", "OpenID Connect for Keystone",
                                 (site.distribution.layout.apache, "-DFOREGROUND", "-f", CONFIG),
                                 {"RuntimeDirectory": "keystone-openid", "KillMode": "mixed"}))


def _config(site: Site, node: Node, provider: OpenIdConnect) -> str:
    layout, client = site.distribution.layout, provider.client_id
    secret = writable(site.secret(CLIENT_SECRET), f"the secret {CLIENT_SECRET}", refuse='"\\$:')
    metadata = provider.metadata_url
    login = f"OS-FEDERATION/identity_providers/{provider.name}/protocols/{PROTOCOL}"
    modules = "".join(f"LoadModule {name}_module {layout.apache_modules}/mod_{name}.so\n"
                      for name in _MODULES)
    return f"""{notice()}{modules}ServerName {node.name}
ServerTokens Prod
Listen {node.management}:{PORT}
DefaultRuntimeDir /run/keystone-openid
PidFile /run/keystone-openid/httpd.pid
ErrorLog syslog
StartServers 1
MinSpareThreads 5
KeepAlive Off
LimitRequestFieldSize 65535
AllowEncodedSlashes NoDecode
ProxyPass /v3/redirect_uri !
ProxyPass / unix:{SOCKET}|uwsgi://localhost/ retry=0

OIDCProviderMetadataURL {metadata}
OIDCClientID {client}
OIDCClientSecret "{secret}"
OIDCScope "{' '.join(provider.scopes)}"
OIDCRedirectURI {url(site)}/redirect_uri
OIDCOAuthServerMetadataURL {metadata}
OIDCOAuthClientID {client}
OIDCOAuthClientSecret "{secret}"
OIDCCABundlePath {AUTHORITY if provider.ca else layout.trust_bundle}
OIDCHTTPTimeoutLong 10
OIDCCryptoPassphrase "{site.secret(COOKIE_SECRET)}"
OIDCSessionType client-cookie
OIDCXForwardedHeaders X-Forwarded-Proto
OIDCPassClaimsAs environment
OIDCClaimPrefix {_PREFIX}
OIDCClaimDelimiter ;

<LocationMatch "^/v3/(redirect_uri|auth/{login}/websso)$">
    AuthType openid-connect
    Require valid-user
</LocationMatch>
# Any one of these. A token that the provider issued for another application is refused.
<Location /v3/{login}/auth>
    AuthType oauth20
    Require claim aud:{client}
    Require claim azp:{client}
    Require claim client_id:{client}
</Location>
"""


def records(site: Site) -> tuple[ApiRecords, ...]:
    """A user is identified by the subject, which the provider never reassigns."""
    provider = settings.spec_of(site.cluster).openid_connect
    if provider is None:
        return ()
    rules = [{"remote": [{"type": f"{_PREFIX}sub"}, {"type": _PREFIX + provider.user_claim}],
              "local": [{"user": {"id": "{0}", "name": "{1}"}}]},
             # If any group contains "name", Keystone takes all for JSON objects, which name their own domain.
             {"remote": [{"type": _PREFIX + provider.groups_claim, "blacklist": ["name"], "regex": True}],
              "local": [{"groups": "{0}", "domain": {"name": provider.name}}]}]
    return (ApiRecords("identity provider", {"name": provider.name, "rules": rules},
                       "Keystone maps the provider's claims to users and groups"),)

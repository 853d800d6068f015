"""Runs as a client of the lab, because the provider and the cloud are only there.

    provider.py configure ISSUER PASSWORD CA REDIRECT_URI    give Glewlwyd a user and two clients
    provider.py browse ISSUER PASSWORD CA DASHBOARD          log in as a browser does, and print the last page
"""

from __future__ import annotations

import os
import re
import ssl
import sys

import httpx
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa


def configure(web: httpx.Client, issuer: str, password: str, redirect_uri: str) -> None:
    api, key = issuer.removesuffix("/oidc"), rsa.generate_private_key(65537, 2048)
    formats = serialization.Encoding.PEM
    parameters = {
        "iss": issuer, "jwt-type": "rsa", "jwt-key-size": "256",
        "key": key.private_bytes(formats, serialization.PrivateFormat.PKCS8,
                                 serialization.NoEncryption()).decode(),
        "cert": key.public_key().public_bytes(formats,
                                              serialization.PublicFormat.SubjectPublicKeyInfo).decode(),
        "access-token-duration": 3600, "refresh-token-duration": 3600, "code-duration": 600,
        "allow-non-oidc": True, "auth-type-code-enabled": True, "auth-type-password-enabled": True,
        "auth-type-id-token-enabled": True, "auth-type-token-enabled": False, "auth-type-none-enabled": False,
        "auth-type-client-enabled": False, "auth-type-refresh-enabled": False, "subject-type": "public",
        "jwks-show": True, "pkce-allowed": True, "introspection-revocation-allowed": True,
        "introspection-revocation-allow-target-client": True,
        "claims": [{"name": "username", "user-property": "username", "type": "string", "mandatory": True}]}
    client = {"confidential": True, "password": password, "redirect_uri": [redirect_uri], "enabled": True,
              "authorization_type": ["code", "password"], "scope": [],
              "token_endpoint_auth_method": ["client_secret_basic", "client_secret_post"]}
    for path, body in (
            ("auth", {"username": "admin", "password": "password"}),   # a new database's account
            ("mod/plugin", {"module": "oidc", "name": "oidc", "parameters": parameters}),
            ("user", {"username": "tester", "password": password, "scope": ["openid", "g_profile"],
                      "enabled": True}),
            ("client", {"client_id": "openstack", **client}), ("client", {"client_id": "another", **client})):
        answer = web.post(f"{api}/{path}/", json=body)
        assert answer.is_success, f"{path}: {answer.status_code} {answer.text}"


def browse(web: httpx.Client, issuer: str, password: str, dashboard: str) -> None:
    """Glewlwyd's login page is JavaScript, whose two requests come first here."""
    api = issuer.removesuffix("/oidc")
    web.post(f"{api}/auth/", json={"username": "tester", "password": password}).raise_for_status()
    web.put(f"{api}/auth/grant/openstack/", json={"scope": "openid"}).raise_for_status()
    form = web.get(f"{dashboard}/auth/login/")
    fields = {"csrfmiddlewaretoken": web.cookies["csrftoken"], "auth_type": "company", "region": "default"}
    page = web.post(form.url, data=fields, headers={"Referer": str(form.url)})
    assert "callback_url" in page.url.params, f"{page.url}: {page.status_code} {page.text}"
    page = web.get(f"{page.url.params['callback_url']}&g_continue")
    found = re.search(r'(?s)action="(.*?)".*id="token" value="(.*?)"', page.text)
    assert found, f"{page.url}: {page.text}"
    print(web.post(found[1], data={"token": found[2]}).raise_for_status().text)


if __name__ == "__main__":
    command, issuer, password, ca, argument = sys.argv[1:]
    trust = ssl.create_default_context(cafile=ca)
    trust.load_verify_locations(os.environ.get("OS_CACERT", ca))
    with httpx.Client(verify=trust, follow_redirects=True, timeout=300, trust_env=False,
                      headers={"Accept": "text/html,*/*"}) as client:
        {"configure": configure, "browse": browse}[command](client, issuer, password, argument)

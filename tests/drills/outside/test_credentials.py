"""Credentials, through openstacksdk's real loader."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.drills.outside.credentials import load_account
from fournines.errors import Refused

URL = "auth_url: 'https://keystone.invalid:5000/v3/'"
USER = f"{URL}, username: alice, project_name: shop, user_domain_name: corp, project_domain_id: d1"


def test_the_password_comes_from_secure_yaml(clouds_yaml: Path) -> None:
    clouds_yaml.write_text(f"clouds: {{prod: {{auth: {{{USER}}}, region_name: two, interface: internal}}}}")
    clouds_yaml.with_name("secure.yaml").write_text("clouds: {prod: {auth: {password: 'p{w}'}}}")
    account = load_account("prod")
    assert account.keystone.auth == {
        "identity": {"methods": ["password"], "password": {"user": {
            "name": "alice", "domain": {"name": "corp"}, "password": "p{w}"}}},
        "scope": {"project": {"name": "shop", "domain": {"id": "d1"}}}}
    assert (account.keystone.url, account.region, account.interface("image")) == (
        "https://keystone.invalid:5000", "two", "internal")
    assert "p{w}" not in repr(account)


def test_variables_complete_and_override_the_file(clouds_yaml: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clouds_yaml.write_text(f"clouds: {{prod: {{auth: {{{USER}}}}}}}")
    for name, value in (("OS_CLOUD", "prod"), ("OS_PASSWORD", "typed"), ("OS_PROJECT_NAME", "other")):
        monkeypatch.setenv(name, value)
    auth = str(load_account().keystone.auth)
    assert "'typed'" in auth
    assert "'other'" in auth


def test_an_openrc_with_an_application_credential_is_enough(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in (("AUTH_TYPE", "v3applicationcredential"),
                        ("AUTH_URL", "http://keystone.invalid/identity"),
                        ("APPLICATION_CREDENTIAL_ID", "a1"), ("APPLICATION_CREDENTIAL_SECRET", "made-up")):
        monkeypatch.setenv(f"OS_{name}", value)
    account = load_account()
    assert (account.name, account.cloud) == ("keystone.invalid", "")
    assert account.keystone.auth == {"identity": {
        "methods": ["application_credential"], "application_credential": {"id": "a1", "secret": "made-up"}}}


@pytest.mark.parametrize(("entry", "message"), [
    (f"{{auth: {{{USER}}}}}", "no user name or no password"),
    (f"{{auth: {{{URL}, username: alice, password: made-up}}}}", "name no project"),
    (f"{{auth: {{{URL}, token: made-up}}, auth_type: v3token}}", "auth_type v3token is not supported"),
    (f"{{auth: {{{USER}, password: made-up}}, auth_type: typo}}", "cannot use the credentials"),
    (f"{{auth: {{{USER}, password: made-up}}, cacert: /nowhere.pem}}", "cannot read the CA file /no"),
    (f"{{auth: {{{USER}, password: made-up}}, cert: /nowhere.pem}}", "cannot use /nowhere.pem"),
    ("{auth: {auth_url: keystone, username: a, password: made-up, project_id: p}}", "not the URL of a"),
    ("{auth: {password: made-up: [}}", "clouds.yaml:1:.*a comma is missing"),
    ("made-up", "cannot read the cloud's settings")])
def test_unusable_credentials_are_refused_without_their_secret(clouds_yaml: Path, entry: str,
                                                               message: str) -> None:
    clouds_yaml.write_text(f"clouds: {{prod: {entry}}}")
    with pytest.raises(Refused, match=message) as refusal:
        load_account("prod")
    assert "made-up" not in refusal.value.message + refusal.value.hint


@pytest.mark.parametrize("name", ["", "staging"])
def test_the_hint_names_the_clouds(clouds_yaml: Path, name: str) -> None:
    clouds_yaml.write_text(f"clouds: {{prod: {{auth: {{{USER}}}}}}}")
    with pytest.raises(Refused) as refusal:
        load_account(name)
    assert refusal.value.hint.endswith(": prod")


ALIASES = "l0: &l0 [a]\n" + "".join(f"l{n + 1}: &l{n + 1} [{f'*l{n}, ' * 9}]\n" for n in range(9))


@pytest.mark.parametrize("name", ["clouds.yaml", "secure.yaml"])
@pytest.mark.parametrize(("text", "message"), [
    ("clouds: " + "[" * 5000, "nested too deeply"), (ALIASES, "too many values"),
    ("#" * (2 << 20), "the limit is 1 MiB"), ("clouds: !own {}", "openstacksdk cannot read")],
    ids=["deep", "aliases", "large", "tag"])
def test_a_file_that_cannot_be_used_is_refused_and_not_skipped(clouds_yaml: Path, name: str, text: str,
                                                               message: str) -> None:
    clouds_yaml.with_name(name).write_text(text)
    with pytest.raises(Refused, match=message) as refusal:
        load_account("prod")
    assert name in refusal.value.message

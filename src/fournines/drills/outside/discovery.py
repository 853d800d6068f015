"""Logs in, reads the catalog, and tries each service once. Creates nothing."""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import urlsplit

import httpx

from fournines.drills.clients.openstack import describe
from fournines.drills.clients.throttling import Patience
from fournines.drills.clients.workloads.http import authenticate, client_of
from fournines.drills.model.settings import KeystoneSettings, listing_path
from fournines.drills.outside.credentials import Account
from fournines.errors import Refused
from fournines.layers.openstack.service import ApiService
from fournines.layers.openstack.services import SERVICES, descriptions

PATIENT = httpx.Timeout(30.0, connect=10.0)
NEWEST_COMPUTE = (2, 60)   # the microversion that the clients are written for
_VERSION = re.compile(r"/v\d+(\.\d+)?(?=/|$)")
_PREFIX = re.compile(r"(/v\d+(?:\.\d+)?)?(?:/(?:AUTH_)?\{project\})?")
_WITHOUT_A_PATH = frozenset({"identity", "volume", "volumev2", "compute_legacy", "cloudformation"})
"""Keystone has the path of tokens, and the others are older or second APIs of services that have a path."""


@dataclass(frozen=True, slots=True)
class Listing:
    """The request that shows whether one service works."""

    url: str
    headers: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Cloud:
    """What a tenant can reach of a cloud."""

    name: str
    keystone: KeystoneSettings
    """With the endpoints of the services that work."""
    project: str
    project_id: str
    listings: Mapping[str, Listing] = field(default_factory=dict)
    """By client path."""
    jobs: frozenset[str] = frozenset()
    """Those that the services declare."""
    left_out: Mapping[str, str] = field(default_factory=dict)
    """The catalog's other services, each with the reason."""

    def url(self, service_type: str) -> str:
        """The endpoint with its version. Empty if the cloud has no such service."""
        return (self.keystone.endpoints or {}).get(service_type, "")


async def log_in(account: Account) -> Cloud:
    """The cloud with every endpoint of its catalog, whether it works or not. Raises ``Refused``."""
    async with client_of(account.keystone) as web:
        web.timeout = PATIENT
        return _from_catalog(account, await _login(web, account))


async def discover(account: Account) -> Cloud:
    """The cloud with the services that answer this tenant. Raises ``Refused`` if the login fails."""
    async with client_of(account.keystone) as web:
        web.timeout = PATIENT
        login = await _login(web, account)
        cloud = _from_catalog(account, login)
        web.headers["X-Auth-Token"] = login.headers["X-Subject-Token"]
        services = [service for service in _known() if cloud.url(_type_of(service))]
        listings = [_listing(service, cloud) for service in services]
        problems = await asyncio.gather(*(_problem(web, listing) for listing in listings))
        working, endpoints, jobs, left_out = {}, {}, set[str](), dict(cloud.left_out)
        for service, listing, problem in zip(services, listings, problems, strict=True):
            if problem:
                left_out[listing_path(service.title)] = problem
                continue
            working[listing_path(service.title)] = listing
            endpoints[_type_of(service)] = cloud.url(_type_of(service))
            jobs.update(job for variant in descriptions(service.name) for job in variant.jobs)
        version = await _compute_version(web, endpoints["compute"]) if "compute" in endpoints else ""
    return replace(cloud, keystone=replace(cloud.keystone, endpoints=endpoints, compute_version=version),
                   listings=working, jobs=frozenset(jobs), left_out=left_out)


async def _login(web: httpx.AsyncClient, account: Account) -> httpx.Response:
    """One attempt only, so that a wrong password locks no account."""
    url = account.keystone.url
    try:
        response = await authenticate(web, account.keystone)
    except httpx.HTTPStatusError as problem:
        status = problem.response.status_code
        if status == httpx.codes.UNAUTHORIZED or "application credential" in problem.response.text.lower():
            raise Refused(f"Keystone at {url} refuses the credentials",
                          hint="check the password or the application credential, the user's domain, and "
                               "that the user has a role in the project") from None
        if status == httpx.codes.TOO_MANY_REQUESTS:
            raise Refused(f"Keystone at {url} throttles logins for longer than the drill waits",
                          hint="try again later") from None
        raise Refused(f"{url} answers a login with status {status}",
                      hint="check that auth_url is Keystone's, and that it works") from None
    except httpx.HTTPError as problem:
        if reason := _untrusted(problem):
            raise Refused(f"the certificate of {url} is not trusted: {reason}",
                          hint="name the cloud's CA file with cacert in clouds.yaml, or OS_CACERT") from None
        raise Refused(f"cannot reach Keystone at {url}: {describe(problem)}",
                      hint="check auth_url, and that this host can reach it") from None
    if "X-Subject-Token" not in response.headers:
        raise Refused(f"{url} answers a login without a token", hint="check that auth_url is Keystone's")
    return response


def _untrusted(problem: BaseException | None) -> str:
    """Why a certificate was refused, if that caused the error."""
    while problem is not None and not isinstance(problem, ssl.SSLCertVerificationError):
        problem = problem.__cause__ or problem.__context__
    return "" if problem is None else problem.verify_message


def _known() -> list[ApiService]:
    """The services that have a listing and an entry in the catalog."""
    return [service for service in SERVICES if service.listing and service.endpoint]


def _type_of(service: ApiService) -> str:
    assert service.endpoint is not None
    return service.endpoint.type


def _from_catalog(account: Account, login: httpx.Response) -> Cloud:
    from keystoneauth1 import access

    body = login.json()
    catalog, entries = access.create(body=body).service_catalog, body["token"].get("catalog", ())
    regions = {endpoint.get("region") for entry in entries for endpoint in entry["endpoints"]} - {None}
    if account.region and regions and account.region not in regions:
        raise Refused(f"the cloud has no region {account.region}",
                      hint=f"choose from: {', '.join(sorted(regions))}")
    endpoints, known_types, left_out = {}, set(_WITHOUT_A_PATH), {}
    for service in _known():
        service_type = _type_of(service)
        types = ("block-storage", service_type) if service_type == "volumev3" else (service_type,)
        known_types.update(types)
        if url := account.override(types[0]) or _endpoint(catalog, account, types):
            endpoints[service_type] = _with_version(url, service)
        elif any(entry["type"] in types for entry in entries):
            left_out[listing_path(service.title)] = "the catalog has no endpoint in this region and interface"
    for entry in entries:
        if entry["type"] not in known_types:
            left_out[f"the API {entry['type']}"] = "Fournines has no client for it"
    project = body["token"]["project"]
    return Cloud(account.name, replace(account.keystone, endpoints=endpoints), project["name"], project["id"],
                 left_out=left_out)


def _endpoint(catalog: Any, account: Account, types: tuple[str, ...]) -> str:
    for service_type in types:
        if urls := catalog.get_urls(service_type=service_type, interface=account.interface(types[0]),
                                    region_name=account.region or None):
            return str(urls[0])
    return ""


def _with_version(url: str, service: ApiService) -> str:
    """A catalog may leave the major version out. None of those that the clients use has changed since Yoga.

    The links in a service's own version document are not followed: behind a proxy they are often wrong.
    """
    prefix = _PREFIX.match(service.listing)
    if _VERSION.search(urlsplit(url).path) or prefix is None:
        return url.rstrip("/")
    return url.rstrip("/") + (prefix[1] or "")


def _listing(service: ApiService, cloud: Cloud) -> Listing:
    below = _PREFIX.sub("", service.listing, count=1).replace("{project}", cloud.project_id)
    return Listing(cloud.url(_type_of(service)) + below, dict(service.headers))


async def _problem(web: httpx.AsyncClient, listing: Listing) -> str:
    """Why the listing does not work. Empty if it does."""
    origin = urlsplit(listing.url).netloc
    try:
        response = await Patience().send(lambda: web.get(listing.url, headers=dict(listing.headers)))
    except (httpx.HTTPError, httpx.InvalidURL) as problem:
        if reason := _untrusted(problem):
            return f"the certificate of {origin} is not trusted: {reason}"
        return f"{origin} cannot be reached: {describe(problem)}"
    if response.status_code == httpx.codes.FORBIDDEN:
        return "this user may not list anything there"
    if response.status_code == httpx.codes.TOO_MANY_REQUESTS:
        return f"{origin} throttles this user for longer than the drill waits"
    return "" if response.status_code == httpx.codes.OK else f"{origin} answers {response.status_code}"


async def _compute_version(web: httpx.AsyncClient, url: str) -> str:
    """The microversion in Nova's range that is nearest to the clients' own. Empty if it names none."""
    version = _VERSION.search(url, len(url) - len(urlsplit(url).path))
    root = f"{url[:version.end()] if version else url}/"
    try:
        document = (await Patience().send(lambda: web.get(root))).json()["version"]
        oldest, newest = (tuple(map(int, document[key].split("."))) for key in ("min_version", "version"))
    except (httpx.HTTPError, KeyError, TypeError, ValueError):
        return ""
    return ".".join(map(str, max(oldest, min(newest, NEWEST_COMPUTE))))

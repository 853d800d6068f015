"""A paste filter that limits the accounts without a quota of their own, because Swift has no default quota.

Like account_quotas, it exempts administrators, and counts with the account's statistics, which lag.

Installed in /usr/lib/fournines/swift. It runs in Swift's proxy.
"""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module
from typing import Any

Application = Callable[[dict[str, Any], Any], Any]


def is_over(account: dict[str, Any], added_bytes: int, quota_bytes: int) -> bool:
    """False for an account with its own quota, which account_quotas enforces."""
    if any(account.get(kind, {}).get("quota-bytes") for kind in ("sysmeta", "meta")):
        return False
    return int(account.get("bytes") or 0) + added_bytes > quota_bytes


def filter_factory(_defaults: dict[str, str], **options: str) -> Callable[[Application], Application]:
    """Paste's entry point."""
    quota_bytes = int(options["quota_bytes"])
    swob, proxy = import_module("swift.common.swob"), import_module("swift.proxy.controllers.base")
    quotas = import_module("swift.common.middleware.account_quotas")

    def wrap(application: Application) -> Application:
        refuse = quotas.AccountQuotaMiddleware(application).quota_exceeded   # after checking the permission

        def exceeds(request: Any) -> bool:
            if request.method != "PUT" or request.environ.get("reseller_request"):
                return False
            try:
                request.split_path(4, 4, rest_with_last=True)
                added_bytes = request.content_length or 0
            except ValueError:   # not an object, or a length that Swift refuses
                return False
            account = proxy.get_account_info(request.environ, application, swift_source="AQ")
            return is_over(account, added_bytes, quota_bytes)

        def serve(environ: dict[str, Any], start_response: Any) -> Any:
            request = swob.Request(environ)
            handler = refuse(request, "Upload exceeds quota.") if exceeds(request) else application
            return handler(environ, start_response)

        return serve

    return wrap

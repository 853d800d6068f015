"""A paste filter for Heat's CloudFormation API, which exchanges an EC2 signature for a Keystone token.

Debian 13's Keystone verifies signatures only for a service that has logged in (CVE-2025-65073), and Heat 24's
own filter does not log in. This one does, with the account of ``[keystone_authtoken]``.

Installed in /usr/lib/fournines/heat, which is on the API's import path.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

Application = Callable[[dict[str, Any], Any], Iterable[bytes]]
SECTION = "keystone_authtoken"
TIMEOUT_S = 60


def credentials(request: Any) -> dict[str, Any] | None:
    """What Keystone needs to verify a ``webob.Request``, for signature versions 0 to 4. None if unsigned."""
    parameters = dict(request.params)
    header = dict(re.findall(r"(\w+)=([^,\s]+)", request.headers.get("Authorization", "")))
    signature = parameters.pop("Signature", "") or parameters.get("X-Amz-Signature", header.get("Signature"))
    scope = parameters.get("X-Amz-Credential") or header.get("Credential", "")
    access = parameters.get("AWSAccessKeyId") or scope.partition("/")[0]
    if not (signature and access):
        return None
    return {"access": access, "signature": signature, "host": request.host, "verb": request.method,
            "path": request.path, "params": parameters, "headers": dict(request.headers),
            "body_hash": hashlib.sha256(request.body).hexdigest()}


def filter_factory(global_conf: Mapping[str, str]) -> Callable[[Application], Application]:
    """Paste's entry point. Heat has read its configuration by now."""
    import webob.dec
    from heat.api.aws import exception
    from keystoneauth1 import exceptions, loading, session
    from oslo_config import cfg

    loading.register_auth_conf_options(cfg.CONF, SECTION)
    login = loading.load_auth_from_conf_options(cfg.CONF, SECTION)
    keystone, url = session.Session(auth=login, timeout=TIMEOUT_S), cfg.CONF[SECTION].auth_url

    def authenticate(request: Any, application: Application) -> Any:
        if (signed := credentials(request)) is None:
            return exception.HeatIncompleteSignatureError()
        try:
            answer = keystone.post(f"{url}/ec2tokens", json={"ec2Credentials": signed}, log=False)
        except (exceptions.BadRequest, exceptions.Unauthorized, exceptions.Forbidden, exceptions.NotFound):
            return exception.HeatAccessDeniedError()
        except exceptions.ClientException:
            return exception.HeatServiceUnavailableError()
        request.headers["X-Auth-Token"] = answer.headers["X-Subject-Token"]
        request.headers["X-Auth-URL"] = url
        request.headers["X-Auth-EC2-Creds"] = json.dumps(
            {"ec2Credentials": {name: signed[name] for name in ("access", "signature")}})
        return application

    return lambda application: webob.dec.wsgify(lambda request: authenticate(request, application))

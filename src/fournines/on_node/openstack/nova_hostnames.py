"""Give a server a host name that Neutron accepts. uWSGI imports this, with its option ``import``.

Nova derives it from the server's name, and keeps letters such as ü. Neutron refuses those as the port's
``dns_name``, and the build fails. So they first lose their accents, and other such letters are left out.

Installed as /usr/lib/fournines/nova_hostnames.py.
"""

import unicodedata
from importlib import import_module
from typing import Any

import_module("nova.wsgi.osapi_compute")   # first, because it chooses between threads and Eventlet
_utils: Any = import_module("nova.utils")
_sanitize_hostname = _utils.sanitize_hostname


def _ascii_hostname(name: str, *arguments: Any) -> Any:
    plain = unicodedata.normalize("NFKD", name.casefold()).encode("ascii", "ignore").decode()
    return _sanitize_hostname(plain, *arguments)


_utils.sanitize_hostname = _ascii_hostname

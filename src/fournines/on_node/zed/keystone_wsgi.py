"""Keystone's WSGI application for uWSGI, loaded in half the time.

Half of the start goes into XML schemas that pysaml2 builds on import and that only SAML logins use. This
module builds each on first use (measured with Keystone 22 and pysaml2 7.0).

Installed as /usr/lib/fournines/keystone_wsgi.py; needs only Keystone.
"""

from __future__ import annotations

import gc
from contextlib import suppress
from functools import cached_property, partial
from importlib import import_module

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any


class Later:
    """A lazy proxy: it calls ``make`` on the first attribute access."""

    def __init__(self, make: Callable[..., Any], *arguments: object, **options: object) -> None:
        self._make = partial(make, *arguments, **options)

    @cached_property
    def _made(self) -> Any:
        return self._make()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._made, name)


def import_saml_without_its_schemas() -> None:
    """Import pysaml2's schema module with lazy schemas. If it is missing, Keystone handles that itself."""
    with suppress(ImportError):
        xmlschema: Any = import_module("xmlschema")
        schema = xmlschema.XMLSchema
        xmlschema.XMLSchema = partial(Later, schema)
        try:
            import_module("saml2.xml.schema")
        finally:
            xmlschema.XMLSchema = schema


def load() -> Any:
    """Load the application and freeze its objects. Garbage collection would slow the load, and would later
    copy the shared pages into each worker."""
    gc.disable()
    import_saml_without_its_schemas()
    made = import_module("keystone.server.wsgi").initialize_public_application()
    import_module("sqlalchemy.orm").configure_mappers()   # otherwise each worker's first request does it
    gc.freeze()
    gc.enable()
    return made


application = load()

"""Keystone's API as its package makes it, loaded with half of the work; what uWSGI evaluates.

Half of a start goes into XML schemas that pysaml2 builds as it is imported, and that nobody asks but who logs
in by SAML. Here each is built when it is first asked (measured with Keystone 22 and pysaml2 7.0).
Shipped as /usr/lib/fournines/keystone_wsgi.py; needs Keystone, and nothing of ours.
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
    """What ``make`` makes, made when it is first asked anything."""

    def __init__(self, make: Callable[..., Any], *arguments: object, **options: object) -> None:
        self._make = partial(make, *arguments, **options)

    @cached_property
    def _made(self) -> Any:
        return self._make()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._made, name)


def import_saml_without_its_schemas() -> None:
    """Where there is no such module, Keystone does without, or says so itself."""
    with suppress(ImportError):
        xmlschema: Any = import_module("xmlschema")
        schema = xmlschema.XMLSchema
        xmlschema.XMLSchema = partial(Later, schema)
        try:
            import_module("saml2.xml.schema")
        finally:
            xmlschema.XMLSchema = schema


def load() -> Any:
    """The application. What is there once it is loaded stays: Python need not look through it for garbage,
    neither meanwhile nor later, when that would give each process a copy of its own."""
    gc.disable()
    import_saml_without_its_schemas()
    made = import_module("keystone.server.wsgi").initialize_public_application()
    import_module("sqlalchemy.orm").configure_mappers()   # or each process does, while its first client waits
    gc.freeze()
    gc.enable()
    return made


application = load()

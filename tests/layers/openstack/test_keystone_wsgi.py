"""Keystone's WSGI wrapper builds SAML schemas on first use.

``tests/lab/three_controllers`` tests it with the real Keystone and pysaml2.
"""

from __future__ import annotations

import gc
import runpy
import sys
from pathlib import Path

import pytest

from fournines.blueprint.scripts import FOLDER

SCRIPT = FOLDER / "zed" / "keystone_wsgi.py"
PACKAGES = {
    "xmlschema.py": """
        built = []
        class XMLSchema:
            def __init__(self, source, **options):
                built.append(source)
                self.options = options
            def validate(self, document):
                return f"{document} is valid"
        """,
    "saml2/__init__.py": "",
    "saml2/xml/__init__.py": "",
    "saml2/xml/schema.py": """
        from xmlschema import XMLSchema
        assertion = XMLSchema("assertion.xsd", allow="sandbox")
        """,
    "sqlalchemy/__init__.py": "",
    "sqlalchemy/orm.py": """
        configured = []
        def configure_mappers():
            import sys
            configured.append("keystone.server.wsgi" in sys.modules)
        """,
    "keystone/__init__.py": "",
    "keystone/server/__init__.py": "",
    "keystone/server/wsgi.py": """
        def initialize_public_application():
            return "the application"
        """,
}


@pytest.fixture
def installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Stub packages that record their calls."""
    for name, text in PACKAGES.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("\n".join(line[8:] for line in text.splitlines()))
    monkeypatch.syspath_prepend(tmp_path)
    for name in [*sys.modules]:
        if name.partition(".")[0] in ("xmlschema", "saml2", "sqlalchemy", "keystone"):
            monkeypatch.delitem(sys.modules, name)
    return tmp_path


@pytest.fixture(autouse=True)
def collected_again() -> object:
    yield
    gc.unfreeze()


def test_a_schema_is_built_on_first_use(installed: Path) -> None:
    assert runpy.run_path(str(SCRIPT))["application"] == "the application"
    schema, built = sys.modules["saml2.xml.schema"], sys.modules["xmlschema"].built
    assert built == []

    assert schema.assertion.validate("this") == "this is valid"
    assert schema.assertion.options == {"allow": "sandbox"}

    assert built == ["assertion.xsd"]


def test_schemas_created_later_are_not_lazy(installed: Path) -> None:
    runpy.run_path(str(SCRIPT))
    sys.modules["xmlschema"].XMLSchema("own.xsd")
    assert sys.modules["xmlschema"].built == ["own.xsd"]


def test_the_models_are_configured_once_for_all_processes_after_they_are_loaded(installed: Path) -> None:
    runpy.run_path(str(SCRIPT))
    assert sys.modules["sqlalchemy.orm"].configured == [True]


@pytest.mark.parametrize("missing", ["xmlschema.py", "saml2/xml/schema.py"])
def test_without_saml_keystone_is_loaded_as_it_is(installed: Path, missing: str) -> None:
    (installed / missing).unlink()
    assert runpy.run_path(str(SCRIPT))["application"] == "the application"
    assert gc.isenabled()

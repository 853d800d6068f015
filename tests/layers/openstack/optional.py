"""examples/cloud.yaml with optional services."""

from __future__ import annotations

from pathlib import Path

from fournines.formats import ini
from fournines.operations.context import open_cluster

EXAMPLE = Path(__file__).parents[3] / "examples" / "cloud.yaml"


def cloud(folder, services, *changes):
    """The opened file, with further ``services`` and with each (old, new) of ``changes`` replaced."""
    text = EXAMPLE.read_text()
    for old, new in (("neutron, cinder]", f"neutron, cinder, {services}]"), *changes):
        assert old in text
        text = text.replace(old, new)
    (folder / "cloud.yaml").write_text(text)
    return open_cluster(folder / "cloud.yaml")


def content(blueprint, node, path):
    return next(item.content for item in blueprint.files[node] if item.path == path).decode()


def options(blueprint, node, path):
    document = ini.parse(content(blueprint, node, path), ini.Dialect.OSLO)
    return {(section.name, entry.key): entry.value for section in document.sections
            for entry in section.entries}


def listener(blueprint, name):
    """The lines of one section of haproxy.cfg."""
    text = content(blueprint, "ctl1", "/etc/haproxy/haproxy.cfg")
    return [line.strip() for line in text.split(f"\nlisten {name}\n")[1].split("\n\n")[0].splitlines()]

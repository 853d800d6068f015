"""Every fragment of a cluster file in the manual passes ``check`` as part of a whole file."""

from __future__ import annotations

import io
import re
import textwrap
from pathlib import Path

import pytest
from ruamel.yaml import YAML

from fournines import api
from fournines.cluster.schema import ClusterFile
from fournines.errors import ClusterFileError
from fournines.operations.checking import check
from tls_cluster import write_site_files

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted(path for path in (ROOT / "docs").rglob("*.md")
                                     if "reference" not in path.parts)]
FENCED = re.compile(r"(?ms)^```yaml\n(.*?)^```")
INDENTED = re.compile(rf"(?m)^\n((?:    (?:{'|'.join(ClusterFile.model_fields)}):.*\n(?:     .*\n)*)+)")
OTHER_FILES = ("api.admin:", "clouds:", "rule_files:", "suite:", "# The smallest cloud")
# A fragment that starts inside a layer, and the lines above it.
CONTINUED = {"  membership:": "layers:\n",
             "      - {agent:": "layers:\n  membership:\n    fencing:\n"
                                "      - {agent: fence_redfish, nodes: {node1: {ip: a}, node2: {ip: b}, "
                                "node3: {ip: c}}}\n",
             "      - {name: mysql,": "layers:\n  storage:\n    resources:\n"
                                      "      - {name: rabbitmq, minor: 1, port: 7701, "
                                      "disk: /dev/data/rabbitmq, mount: /var/lib/rabbitmq/mnesia}\n"}


def fragments():
    for page in PAGES:
        text = page.read_text(encoding="utf-8")
        blocks = [*FENCED.findall(text), *map(textwrap.dedent, INDENTED.findall(FENCED.sub("", text)))]
        for number, block in enumerate(blocks, 1):
            if not block.startswith(OTHER_FILES):
                above = "".join(lines for start, lines in CONTINUED.items() if block.startswith(start))
                yield pytest.param(above + block, id=f"{page.relative_to(ROOT / 'docs')}-{number}")


def load(text):
    return YAML(typ="safe", pure=True).load(text)


def merged(whole, part, key=""):
    """``...`` in the manual stands for what the file has, or for the lab's fencing."""
    if part == "...":
        return whole or "lab"
    if key == "nodes" and isinstance(part, list):
        by_name = {node["name"].partition(".")[0]: node for node in whole or ()}
        for node in part:
            by_name[node["name"]] = {**by_name.get(node["name"], {}), **node}
        return list(by_name.values())
    if isinstance(part, dict) and part:
        whole = whole if isinstance(whole, dict) else {}
        return {**whole, **{name: merged(whole.get(name), value, name) for name, value in part.items()}}
    return whole if part == {} and whole is not None else part


WHOLE_FILES = [load(path.read_text()) for path in (
    *sorted(Path(__file__).with_name("whole_files").glob("*.yaml")),
    *(ROOT / "examples" / f"{name}.yaml" for name in (
        "three-controllers", "cloud", "guide-two-node", "three-node-active-passive-zed",
        "three-node-shared-disk")))]


def problems(file, data):
    """The errors, and the warnings about options."""
    text = io.StringIO()
    YAML().dump(data, text)
    file.write_text(text.getvalue())
    try:
        return [each.summary for each in check(api.load(file)) if "config." in str(each.where)]
    except ClusterFileError as refused:
        return [each.summary for each in refused.findings]


@pytest.mark.parametrize("fragment", list(fragments()))
def test_a_fragment_passes_check(fragment, tmp_path):
    write_site_files(tmp_path)
    (tmp_path / "certs" / "corp-root.pem").write_text((tmp_path / "certs" / "root.pem").read_text())
    (tmp_path / "policy").symlink_to(ROOT / "examples" / "sites" / "policy")
    part = load(fragment.replace("sha256:HASH", "sha256:" + "0" * 64))
    tried = []
    for whole in WHOLE_FILES:
        tried.append(problems(tmp_path / "cluster.yaml", merged(whole, part)))
        if not tried[-1]:
            return
    pytest.fail("it fits no whole file:\n" + "\n".join(map(str, tried)))

"""Turn the text of an example into a cluster file for real servers."""

from __future__ import annotations

import re

TODO = "# TODO: "
# Examples mark a lab's setting with "# lab", and may go on with what takes its place.
_REPLACED = re.compile(r"(?m)^( *)(?:\w.*)?# lab; real hosts write (.*)$")
_DROPPED = re.compile(r"(?m)^.*# lab(:.*)?\n|, (quotas|scratch): false")
_EMPTIED = re.compile(r"(?m)^(  \w+:)\n(?!    )")
_LAB_FENCING = re.compile(r"(?m)^  membership:(?: \{|\n    )fencing: lab.*\n")
_FENCED_NODE = re.compile(r"(?m)^  - \{name: ([\w-]+),(?!.*arbitrator: true)")
_BMCS = """\
  membership:
    fencing:                     # other agents and a second level: docs/layers/membership.md
      - agent: fence_redfish
        parameters: {{username: fournines, ssl_secure: true, systems_uri: /redfish/v1/Systems/1}}
        nodes: {{{nodes}}}
        secrets: {{password: bmc}}   # for the first apply, set FOURNINES_SECRET_FENCING_BMC
"""
_TO_FILL_IN = {
    r"networks:": "write your networks",
    r"vips:": "write free addresses of those networks",
    r"nodes:": "write your servers' names and addresses",
    r" +(ceph: \{|swift: \{)?devices:": "name the blank disks",
    r" +(ovn: \{)?floating_range:": "write the floating IPs of your external network",
    r" +backup: \{directory:": "mount a network file system there on every controller, or set copy instead",
    r" +monitoring:": "write where alerts go: mail or webhooks",
    r" +(resources|volumes):": "name the disks of these volumes",
    r" +fencing:": "write your BMCs' addresses and account",
}


def for_real_servers(example: str) -> str:
    """Without the lab's settings and opt-outs, and with a TODO above each value that a site must give."""
    text = _EMPTIED.sub(r"\1 {}\n", _DROPPED.sub("", _REPLACED.sub(r"\1\2", example)))
    text = _LAB_FENCING.sub(_bmcs(text), text)
    lines = []
    for line in text.splitlines(keepends=True):
        indent = line.removesuffix(line.lstrip(" "))
        lines += [f"{indent}{TODO}{words}\n" for key, words in _TO_FILL_IN.items() if re.match(key, line)]
        lines.append(line)
    return "".join(lines)


def _bmcs(example: str) -> str:
    """The layer membership, with a Redfish BMC for each node."""
    nodes = (f"{name}: {{ip: 192.0.2.{number}}}"
             for number, name in enumerate(_FENCED_NODE.findall(example), 1))
    return _BMCS.format(nodes=", ".join(nodes))

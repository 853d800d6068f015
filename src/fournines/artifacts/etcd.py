"""Parse etcd's settings from an environment file or from its YAML file, under the names of its flags.

Source: etcd's documentation, configuration options. ``ETCD_INITIAL_CLUSTER`` is ``initial-cluster``.
"""

from __future__ import annotations

import re

from fournines.artifacts import sysconfig
from fournines.artifacts.document import Entry, numbered

_SCALAR = re.compile(r"""([a-z][a-z0-9-]*):[ \t]+(?:"([^"]*)"|'([^']*)'|([^\s#>|]\S*))""")


def parse(text: str) -> tuple[Entry, ...]:
    """The variables, and the top-level YAML values that fit on one line."""
    variables = (Entry(each.key.removeprefix("ETCD_").lower().replace("_", "-"), each.value, each.line)
                 for each in sysconfig.parse(text) if each.key.startswith("ETCD_"))
    return (*variables, *(Entry(match[1], match[2] or match[3] or match[4] or "", number)
                          for number, line in numbered(text) if (match := _SCALAR.match(line))))

"""Parse etcd's settings from an environment file or from its YAML file, under the names of its flags.

Source: etcd's documentation, configuration options. ``ETCD_INITIAL_CLUSTER`` is ``initial-cluster``.
"""

from __future__ import annotations

import re

from fournines.audit.parsers import sysconfig, yaml_file
from fournines.formats.document import Complain, Entry, refuse

FORMAT = "etcd configuration"
_YAML_KEY = re.compile(r"(?m)^[a-z][a-z0-9-]*:(?!\S)")


def parse(text: str, complain: Complain = refuse) -> tuple[Entry, ...]:
    """The variables or, if there are none, the top-level values of the YAML file."""
    variables = tuple(Entry(each.key.removeprefix("ETCD_").lower().replace("_", "-"), each.value, each.line)
                      for each in sysconfig.parse(text) if each.key.startswith("ETCD_"))
    if variables or not _YAML_KEY.search(text):
        return variables
    return tuple(each for each in yaml_file.parse(text, FORMAT, complain)
                 if each.value and "." not in each.key)

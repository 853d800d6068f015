"""Find OVN's settings: the flags of ovn-ctl and ovn-northd, and the external_ids of a chassis.

OVN has no configuration file. Its settings are in environment files, unit files, kolla-ansible's
config.json and the output of ``ovs-vsctl list Open_vSwitch``. Sources: ovn-ctl(8), ovn-controller(8).
"""

from __future__ import annotations

import re

from fournines.formats.document import Entry, numbered

_SETTING = re.compile(r"""(?<![\w/.])(?<!\w-)((?:db-[ns]b|ovn|ovn[ns]b)-[a-z-]{1,60}|system-id)(?:=|": ?)"""
                      r"""(?:\\?"([^"\\]*)|'([^']*)|([^\s"'\\}]*))""")
_ONE_WORD = re.compile(r"[\w.-]+")


def parse(text: str) -> tuple[Entry, ...]:
    """Each setting by its name without leading dashes. A file of one word is a system-id.conf."""
    lines = [(number, line.strip()) for number, line in numbered(text) if line.strip()[:1] not in ("", "#")]
    if len(lines) == 1 and _ONE_WORD.fullmatch(lines[0][1]):
        return (Entry("system-id", lines[0][1], lines[0][0]),)
    return tuple(Entry(match[1], (match[2] or match[3] or match[4] or "").rstrip(","), number)
                 for number, line in lines for match in _SETTING.finditer(line))

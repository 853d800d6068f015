"""Has a service's own code load the changed options of a configuration file, and exits with what it refuses.

The engine sends it on standard input to the release's interpreter. The variable LOAD_CONFIG has the service,
the file's path, its new content and the operator's options, as JSON. It writes no file and starts nothing.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from importlib import import_module, metadata
from typing import Any

Key = tuple[str, str]
"""A section and an option's name."""
# What Nova calls at its start to read an option: the module, and a function of that and the option's value.
_NOVA: dict[Key, tuple[str, Callable[[Any, Any], object]]] = {
    ("compute", "cpu_dedicated_set"): ("virt.hardware", lambda module, _: module.get_cpu_dedicated_set()),
    ("compute", "cpu_shared_set"): ("virt.hardware", lambda module, _: module.get_cpu_shared_set()),
    ("DEFAULT", "reserved_huge_pages"): (
        "virt.hardware", lambda module, _: module.numa_get_reserved_huge_pages()),
    ("pci", "device_spec"): ("pci.whitelist", lambda module, value: module.Whitelist(value)),
    ("filter_scheduler", "available_filters"): (
        "scheduler.filters", lambda module, value: module.HostFilterHandler().get_matching_classes(value)),
    ("filter_scheduler", "weight_classes"): (
        "scheduler.weights", lambda module, value: module.HostWeightHandler().get_matching_classes(value)),
}


def _section(name: str) -> str:
    return "DEFAULT" if name.upper() == "DEFAULT" else name.lower()


def read(path: str) -> dict[Key, list[str]]:
    """The lines of each option, as oslo.config parses them."""
    sections: dict[str, dict[str, list[str]]] = {}
    import_module("oslo_config.cfg").ConfigParser(path, sections).parse()
    return {(_section(section), name): lines
            for section, options in sections.items() for name, lines in options.items()}


def definitions(service: str) -> Iterator[tuple[Key, Any]]:
    """The options of the service, then those of its libraries. Each list is imported when it is reached."""
    entries = metadata.entry_points(group="oslo.config.opts")
    for prefix in (service, "oslo", "keystonemiddleware"):
        for entry in entries:
            with suppress(Exception):   # it may be for a driver whose library is not installed
                for group, options in entry.load()() if entry.name.startswith(prefix) else ():
                    section = _section(getattr(group, "name", group) or "DEFAULT")
                    yield from (((section, option.dest), option) for option in options)


def wrong_types(service: str, changed: dict[Key, list[str]]) -> Iterator[tuple[Key, str]]:
    """The values that the types of their options refuse."""
    left = dict(changed)
    for key, option in definitions(service):
        for line in left.pop(key, []):
            try:
                option.type(line.replace("\\$", "$"))
            except ValueError as error:
                yield key, "it is not valid" if option.secret else str(error)
        if not left:
            return


def refused_by_nova(path: str, keys: list[Key]) -> Iterator[tuple[Key, str]]:
    """The values that Nova's own parsers refuse."""
    if not keys:
        return
    config = import_module("nova.conf").CONF
    import_module("nova.objects").register_all()
    modules = {key: import_module(f"nova.{_NOVA[key][0]}") for key in keys}
    config([], project="nova", default_config_files=[path], default_config_dirs=[])
    for (section, name), module in modules.items():
        value = config[name] if section == "DEFAULT" else config[section][name]
        try:
            _NOVA[section, name][1](module, value)
        except Exception as error:   # any of them ends the daemon
            yield (section, name), str(error).partition(" (['Traceback")[0][:300]


def main() -> None:
    """A value with which the service runs already is not checked again."""
    given = json.loads(os.environ["LOAD_CONFIG"])
    service, descriptor = given["service"], os.memfd_create("config")
    os.write(descriptor, given["content"].encode())
    path = f"/proc/self/fd/{descriptor}"
    old = read(given["path"]) if os.access(given["path"], os.R_OK) else {}
    changed = {key: lines for key, lines in read(path).items()
               if list(key) in given["options"] and lines != old.get(key)}
    refusals = list(wrong_types(service, changed)) if changed else []
    if service == "nova" and not refusals:
        refusals = list(refused_by_nova(path, [key for key in changed if key in _NOVA]))
    if refusals:
        reasons = (f"{service} refuses [{section}] {name}: {reason}" for (section, name), reason in refusals)
        sys.exit("\n".join((*reasons, "No service was changed. Correct config in the cluster file")))


if __name__ == "__main__":
    main()

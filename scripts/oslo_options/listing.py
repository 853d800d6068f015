"""Print the options of all ``oslo.config.opts`` entry points as JSON. Runs in a tree that has the services.

oslo-config-generator uses the same entry points. Each is a function that returns (group, [options]) pairs.
"""

import gzip
import json
import subprocess
import sys
import traceback
from importlib.metadata import distributions
from pathlib import Path

GROUP = "oslo.config.opts"


def options(listed):
    """One entry point's options, as rows of group, name, deprecated names ([[group, name], ...]) and type."""
    for group, opts in listed:
        section = getattr(group, "name", group) or "DEFAULT"
        for opt in opts:
            yield section, opt.dest, [[old.group or section, (old.name or opt.dest).replace("-", "_")]
                                      for old in opt.deprecated_opts], described(opt.type)


def described(kind):
    """An oslo.config type with its limits. Empty for a type that is not oslo.config's own."""
    if type(kind).__module__ != "oslo_config.types":
        return {}
    choices = [str(each) for each in getattr(kind, "choices", None) or () if each is not None]
    found = {"type": type(kind).__name__, "min": getattr(kind, "min", None),
             "max": getattr(kind, "max", None), "choices": sorted(choices) or None,
             "ignore_case": getattr(kind, "ignore_case", None) or None,
             "bounds": getattr(kind, "bounds", None) or None,
             "item": described(kind.item_type) if hasattr(kind, "item_type") else None}
    return {name: value for name, value in found.items() if value is not None}


def of_packages(desired=""):
    for distribution in distributions():
        for point in distribution.entry_points:
            if point.group == GROUP and desired in ("", point.name):
                try:
                    rows = list(options(point.load()()))
                except Exception:
                    if desired:
                        print(f"{point.name}: {traceback.format_exc(limit=-1)}", file=sys.stderr)
                        rows = None
                    else:
                        rows = alone(point.name)
                yield distribution.metadata["Name"], point.name, rows


def alone(name):
    """Load an entry point in a new process, because some conflict with others. None if it fails."""
    output = subprocess.run([*sys.orig_argv[:len(sys.orig_argv) - len(sys.argv) + 1], "--only", name],
                            stdout=subprocess.PIPE, check=True).stdout
    listed = [rows for _, _, rows in json.loads(output)]
    return None if None in listed else [row for rows in listed for row in rows]


def of_login():
    """The options of every keystoneauth plugin. They belong in the section that has auth_type."""
    from keystoneauth1 import loading

    names = set()
    for loader in loading.get_available_plugin_loaders().values():
        for opt in loader.get_options():
            names |= {opt.dest, *(old.name for old in opt.deprecated)}
    names |= {opt.dest for opt in loading.get_session_conf_options()}
    names |= {opt.dest for opt in loading.get_adapter_conf_options()}
    return sorted(name.replace("-", "_") for name in names)


def version(package):
    """The version with Debian's revision, from the changelog. An unpacked tree has no dpkg status."""
    for name in ("changelog.Debian.gz", "changelog.gz"):
        path = Path("/usr/share/doc", package, name)
        if path.is_file():
            with gzip.open(path, "rt", encoding="utf-8") as text:
                return text.readline().split("(")[1].split(")")[0]
    return ""


if sys.argv[1:2] == ["--only"]:
    json.dump(list(of_packages(sys.argv[2])), sys.stdout)
    sys.exit()
json.dump({"listed": list(of_packages()), "login": of_login(),
           "packages": {package: version(package) for package in sys.argv[1:]}}, sys.stdout)

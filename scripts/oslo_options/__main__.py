"""Write options.json and option_types.json in src/fournines/distros: the options of each OpenStack service.

    PYTHONPATH=src python scripts/oslo_options [RELEASE [IMAGES]]

Unpacks the packages of three Debian releases and their dependencies into temporary trees, using this host's
apt, and runs listing.py in each. With RELEASE, such as 2026.1, it builds an image with that release's lock
instead, keeps it in the directory IMAGES if that is given, and writes the two files beside the lock.
Needs root and mmdebstrap, and takes several minutes.
"""

import json
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from dataclasses import replace
from pathlib import Path

from fournines.audit.formats import SERVICES
from fournines.distros import PLATFORMS, platform_of
from fournines.distros.environment import split
from fournines.lab.image import builder
from fournines.lab.image.apt_sources import access_settings, archives
from fournines.lab.image.recipe import recipe_for
from fournines.layers.openstack.services import SERVICES as DEPLOYED

HERE = Path(__file__).parent
KEPT = HERE.parents[1] / "src" / "fournines" / "distros" / "options.json"
TYPES = KEPT.with_name("option_types.json")
HOST = "bookworm"   # the host's release; the others come from the same mirror
RELEASES = (("Victoria", "11", "bullseye"), ("Zed", "12", "bookworm"), ("Epoxy", "13", "trixie"))
MISSING = {"bullseye": {"masakari", "trove"}, "trixie": {"sahara"}}
"""Services that a Debian release does not package."""
OWNERS = {*SERVICES, *(service.user for service in DEPLOYED if service.databases and service.endpoint)}
"""The services that have options of their own: those that the audit knows, and the APIs that are deployed."""

EXTRA_PACKAGES = ("python3-neutron-vpnaas", "python3-neutron-dynamic-routing", "python3-neutron-taas",
           "python3-networking-bagpipe", "python3-networking-bgpvpn", "python3-networking-l2gw",
           "python3-networking-sfc", "python3-pykmip", "python3-pymysql", "python3-zaqarclient",
           "ca-certificates", "grep")
"""Plugins that add options to a service's files, and packages needed to load a service's options."""

ONLY_IN = {"trixie": ("python3-ovn-octavia-provider",)}
"""Further plugins, listed for the releases on which Fournines deploys them."""

ENVIRONMENT = ("env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8",
               "LD_LIBRARY_PATH=/usr/lib/x86_64-linux-gnu/blas:/usr/lib/x86_64-linux-gnu/lapack")
"""A clean environment. Debian's alternatives are not set up in a tree that was only unpacked."""

TEST_ONLY = ("heat_integrationtests.common.config",)
"""Entry points that may fail to load, because only tests use their options."""


def listed(codename, work):
    """The output of listing.py in a tree of that release."""
    packages = [f"python3-{service}" for service in SERVICES if service not in MISSING.get(codename, ())]
    packages += ONLY_IN.get(codename, ())
    sources, access = work / f"{codename}.list", work / "access.conf"
    found = [replace(archive, suite=codename) for archive in archives(HOST) if archive.suite == HOST]
    sources.write_text("".join(f"{archive}\n" for archive in found))
    access.touch(0o600)
    access.write_text(access_settings())
    out = work / f"{codename}.json"
    command = shlex.join(["python3", "/tmp/listing.py", *packages, *EXTRA_PACKAGES])  # noqa: S108
    subprocess.run(
        ["mmdebstrap", "--mode=root", "--format=null", "--variant=extract", f"--aptopt={access}",
         '--aptopt=APT::Install-Recommends "false"', '--aptopt=Acquire::Languages "none"',
         f"--include={','.join((*packages, *EXTRA_PACKAGES))}",
         '--setup-hook=mkdir -p "$1/proc" "$1/sys"',   # normally from base-files, which is not unpacked
         '--extract-hook=for name in lib lib64; do [ -e "$1/$name" ] || ln -s usr/$name "$1/$name"; done',
         '--extract-hook=mkdir -p "$1/etc/ssl/certs" && cat "$1"/usr/share/ca-certificates/mozilla/*.crt '
         '> "$1/etc/ssl/certs/ca-certificates.crt"',   # some modules read this on import
         f"--extract-hook=copy-in {HERE / 'listing.py'} /tmp",
         f'--extract-hook={shlex.join(ENVIRONMENT)} chroot "$1" {command} > {shlex.quote(str(out))}',
         codename, "/dev/null", str(sources)],
        check=True)
    return json.loads(out.read_text(encoding="utf-8"))


def listed_in_image(platform, images):
    """The output of listing.py in an image with every part of a release's environment."""
    release, distro = platform.release, platform.distro
    lists = (*release.services.values(), *release.packages.values(),
             platform.distribution.packages.wsgi_server, ("python3-rbd", "systemd"))
    packages, parts = split(sorted({name for names in lists for name in names}))
    recipe = replace(recipe_for(distro, archives(distro.codename)), packages=packages, parts=parts)
    image = builder.ensure(images, recipe, lambda event: print(event.message, file=sys.stderr))
    root = builder.root_of(image)
    script = (HERE / "listing.py").read_text(encoding="utf-8")
    return json.loads(subprocess.run(builder.in_namespaces([*release.python, "-B", "-c", script], root),
                                     stdout=subprocess.PIPE, check=True).stdout)


def owner(distribution):
    """The service that owns these options, or an empty string for a library that any service may use."""
    name = distribution.lower().replace("_", "-").split(".")[0]
    name = {"openstack-heat": "heat", "ovn-octavia-provider": "octavia"}.get(name, name)
    return "neutron" if name.startswith(("neutron-", "networking-")) and name != "neutron-lib" \
        else name if name in OWNERS else ""


def normal(section):
    """Section names are case-insensitive, except DEFAULT."""
    return section if section == "DEFAULT" else section.lower()


def main(locked="", images=""):
    known = defaultdict(int)     # (owner, section, name) -> bits of releases
    moved = {}                   # (owner, old section, old name) -> [bits, section and name]
    login, releases, incomplete, listings = set(), [], set(), {}
    with tempfile.TemporaryDirectory() as name:
        platform = locked and platform_of(locked)
        for number, (release, debian, codename) in enumerate(
                [(platform.release.options, platform.distro.os_release[1], "")] if locked else RELEASES):
            listing = listings[release] = (listed_in_image(platform, Path(images or name)) if locked else
                                           listed(codename, Path(name)))
            versions = {package: each for package, each in listing["packages"].items() if each}
            releases.append({"release": release, "debian": debian, "packages": versions})
            login |= set(listing["login"])
            for distribution, point, rows in listing["listed"]:
                of = owner(distribution)
                if rows is None:
                    incomplete |= {of} if point not in TEST_ONLY else set()
                    continue
                for section, option, olds, _ in rows:
                    known[of, normal(section), option] |= 1 << number
                    for old_section, old in olds:
                        bits = moved.get((of, normal(old_section), old), (0, ""))[0]
                        moved[of, normal(old_section), old] = (bits | 1 << number, f"{section} {option}")
            print(f"{release}: {len(listing['listed'])} lists of options", file=sys.stderr)
    services = sorted({of for of, _, _ in known if of in OWNERS} - incomplete)
    kept, types = (each.parent / locked / each.name for each in (KEPT, TYPES))
    kept.write_text(written(releases, services, known, moved, sorted(login)), encoding="utf-8")
    types.write_text(written_types(listings), encoding="utf-8")
    print(f"{len(known)} options, {len(moved)} old names in {kept}; incomplete and therefore not checked: "
          f"{', '.join(sorted(set(SERVICES) - set(services))) or 'none'}")


def written(releases, services, known, moved, login):
    """One line per section of each service. Options are grouped by a bit mask of the releases that have them.
    """
    sections = defaultdict(lambda: defaultdict(list))
    for (of, section, option), bits in sorted(known.items()):
        sections[of, section][str(bits)].append(option)
    names = defaultdict(dict)
    for (of, section, old), (bits, new) in sorted(moved.items()):
        names[of, section][old] = f"{bits} {new}"
    lines = ['{"releases": ' + json.dumps(releases), '"services": ' + json.dumps(" ".join(services)),
             '"login": ' + json.dumps(" ".join(login))]
    for title, rows in (("known", {key: {bits: " ".join(each) for bits, each in groups.items()}
                                   for key, groups in sections.items()}), ("moved", names)):
        body = ",\n".join(f"{json.dumps(f'{of} {section}')}: {json.dumps(row)}"
                          for (of, section), row in sorted(rows.items()))
        lines.append(f'"{title}": {{\n{body}}}')
    return ",\n".join(lines) + "}\n"


def written_types(listings):
    """For what Fournines deploys: one line per section, with the options grouped by type.

    Options that accept any text are left out, and so are those that are listed with two different types."""
    found, owners = defaultdict(set), {"", *(service.name for service in DEPLOYED)}
    for release in {each.release.options for each in PLATFORMS} & listings.keys():
        for distribution, _, rows in listings[release]["listed"]:
            for section, option, _, kind in rows if rows and owner(distribution) in owners else ():
                found[release, owner(distribution), normal(section), option].add(json.dumps(limited(kind)))
    sections = defaultdict(lambda: defaultdict(list))
    for (release, of, section, option), kinds in sorted(found.items()):
        # A service's own option hides a library's of the same name, even if it accepts any text.
        kind = kinds.copy().pop() if len(kinds) == 1 else "{}"
        if kind != "{}" or (of and (release, "", section, option) in found):
            sections[f"{release} {of} {section}"][kind].append(option)
    rows = {key: [[json.loads(kind), " ".join(names)] for kind, names in groups.items()]
            for key, groups in sections.items()}
    return "{\n" + ",\n".join(f"{json.dumps(key)}: {json.dumps(row)}" for key, row in rows.items()) + "}\n"


def limited(kind):
    """The type, or an empty one if it accepts any text."""
    item = limited(kind["item"]) if "item" in kind else {}
    has_limits = item or kind.keys() & {"choices", "bounds"}
    if kind.get("type") in ("String", "MultiString", "List") and not has_limits:
        return {}
    return {name: value for name, value in {**kind, "item": item}.items() if value != {}}


if __name__ == "__main__":
    main(*sys.argv[1:])

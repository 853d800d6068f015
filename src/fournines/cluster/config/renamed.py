"""Options under ``config`` that a release has renamed. The operator renames them along with the release."""

from __future__ import annotations

from dataclasses import replace

from fournines.cluster.config.values import section_of
from fournines.cluster.topology import Cluster, ServiceOption
from fournines.distros.options import options_of, release_bit


def with_former_names(written: Cluster, former: Cluster) -> Cluster:
    """``former``, in which each option that its release does not know has the name that it had there."""
    bit = release_bit(former.platform.release.options)

    def named(option: ServiceOption) -> ServiceOption:
        options = options_of(option.service, written.platform.release.options)
        key = (section_of(option.section), option.name)
        names = (key, *((section, name) for section, olds in options.moved.items()
                        for name, new in olds.items() if (section_of(new.section), new.name) == key))
        known = next((each for each in names if options.known.get(each[0], {}).get(each[1], 0) & bit), key)
        return option if known == key else replace(option, section=known[0], name=known[1])

    return replace(former, config=tuple(map(named, former.config)),
                   nodes=tuple(replace(node, config=tuple(map(named, node.config))) for node in former.nodes))

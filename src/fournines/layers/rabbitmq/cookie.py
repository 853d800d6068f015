"""Give the running brokers a new Erlang cookie. They check it only when a connection begins."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Run, WriteFile
from fournines.blueprint.steps import On, Step
from fournines.layers.common import oslo
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import artifacts, health
from fournines.layers.rabbitmq.active_passive.artifacts import HERE

# $@ is erl_call's command, which reads the cookie in HOME. An interrupted run may have set the new one.
# A broker that does not run will read the file.
_SET = f"""
read -r old; read -r new
HOME=$(mktemp -d) || exit
export HOME; trap 'rm -r "$HOME"' EXIT; umask 077
for cookie in "$old" "$new"; do
    printf %s "$cookie" >"$HOME/.erlang.cookie"
    echo "erlang:set_cookie(node(), '$new')." | "$@" && exit
done
listening=$(ss -Hltn sport = :{artifacts.DISTRIBUTION_PORT}) && test -z "$listening"
"""


def setting(address: str, old: str, new: str) -> Run:
    """The request for the broker at ``address``, as for ``health.asking``."""
    asking = health.asking(address)
    return replace(asking, argv=("sh", "-c", _SET, "sh", *asking.argv), stdin=f"{old}\n{new}\n",
                   timeout_s=2 * asking.timeout_s)


def switch(site: Site, old: str) -> Work:
    """On all controllers at once. The file follows at once, because the node's tools read it."""
    cluster, file = site.cluster, artifacts.cookie_file(site)
    is_single = cluster.pattern("messaging") == oslo.ACTIVE_PASSIVE
    write = WriteFile.of(file)
    requests = {node.name: (setting(HERE if is_single else artifacts.query_address(cluster, node), old,
                                    file.content.decode()), write) for node in cluster.controllers}
    return Work((Step("messaging: switch to the new cookie", On.EACH, requests,
                      why="a broker that restarts with it must be able to join the others"),))

"""Bring a lab to a number of simulated instances in seconds, by copying the rows of one that has no port.

The copies are spread over the simulated computes, which are stopped meanwhile and take them over when they
start. They have no history of actions. fill.py creates the same through the APIs, at 1.5 s of CPU for each.
Usage: copy_servers.py CLUSTER_FILE INSTANCES
"""
# ruff: noqa: S608 - the values are the lab's own names and IDs

from __future__ import annotations

import subprocess
import sys
import uuid
from pathlib import Path

from fournines.lab.lab import Lab
from fournines.layers.nova_compute import simulated
from fournines.layers.openstack.services.nova import SIMULATED_IMAGE
from fournines.operations.context import open_cluster

SIMULATED = f"FROM nova.instances i WHERE i.deleted = 0 AND i.image_ref = '{SIMULATED_IMAGE}'"
WITHOUT_PORT = "uuid IN (SELECT instance_uuid FROM nova.instance_info_caches WHERE network_info = '[]')"
# Each table, its column with the instance's ID, and the other columns that differ in a copy.
TABLES = (
    ("nova.instances", "uuid", {"host": "c.host", "node": "n.hypervisor_hostname", "compute_id": "n.id"}),
    ("nova.instance_id_mappings", "uuid", {}),
    ("nova.instance_extra", "instance_uuid", {}),
    ("nova.instance_info_caches", "instance_uuid", {}),
    ("nova.instance_system_metadata", "instance_uuid", {}),
    ("nova.block_device_mapping", "instance_uuid", {"uuid": "UUID()"}),
    ("nova_api.instance_mappings", "instance_uuid", {}),
    ("nova_api.request_specs", "instance_uuid", {}),
    ("placement.consumers", "uuid", {}),
    ("placement.allocations", "consumer_id", {"resource_provider_id": "p.id"}),
)


def sql(lab: Lab, node: str, statements: str) -> list[str]:
    """The words of their output."""
    argv = lab.machine(node).enter_argv(("mariadb", "--batch", "--skip-column-names", "nova"))
    return subprocess.check_output(argv, input=statements, text=True).split()


def copying(lab: Lab, node: str, original: str, hosts: list[str]) -> str:
    """The statements that add one copy to each of ``hosts``."""
    copies = ", ".join(f"('{uuid.uuid4()}', '{host}')" for host in hosts)
    statements = ["CREATE TEMPORARY TABLE copies SELECT uuid, host FROM instances LIMIT 0", "BEGIN",
                  f"INSERT INTO copies VALUES {copies}"]
    for table, key, differing in TABLES:
        columns = sql(lab, node,
                      "SELECT column_name FROM information_schema.columns WHERE"
                      f" CONCAT(table_schema, '.', table_name) = '{table}' AND column_name != 'id'")
        values = {column: f"t.`{column}`" for column in columns} | differing | {key: "c.uuid"}
        if "spec" in values:
            values["spec"] = f"REPLACE(t.spec, '{original}', c.uuid)"
        statements.append(
            f"INSERT INTO {table} (`{'`, `'.join(values)}`) SELECT {', '.join(values.values())}"
            f" FROM {table} t, copies c JOIN compute_nodes n ON n.host = c.host"
            f" JOIN placement.resource_providers p ON p.uuid = BINARY n.uuid WHERE t.{key} = '{original}'")
    return ";\n".join([*statements, "COMMIT"])


def main(arguments: list[str]) -> int:
    """Print how many it has added."""
    if len(arguments) != 2 or not arguments[1].isdecimal():
        raise SystemExit("usage: copy_servers.py CLUSTER_FILE INSTANCES")
    cluster = open_cluster(Path(arguments[0])).cluster
    lab, controller, names_of = Lab(cluster), cluster.controllers[0].name, simulated.by_node(cluster)
    originals = sql(lab, controller, f"SELECT uuid {SIMULATED} AND vm_state = 'active' AND {WITHOUT_PORT}")
    if not originals:
        raise SystemExit("every simulated instance has a port: give fill.py more INSTANCES than PORTS")
    names = [name for of_node in names_of.values() for name in of_node]
    existing = int(sql(lab, controller, f"SELECT COUNT(*) {SIMULATED}")[0])
    hosts = [names[number % len(names)] for number in range(existing, int(arguments[1]))]

    def systemctl(verb: str) -> None:
        for node in names_of:
            subprocess.run(lab.machine(node).enter_argv(("systemctl", verb, simulated.UNIT)), check=True)

    if hosts:
        systemctl("stop")
        try:
            sql(lab, controller, copying(lab, controller, originals[0], hosts))
        finally:
            systemctl("start")
    print(f"added {len(hosts)} instances")
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))

"""Measure how every store of a lab cloud grows under tenants' churn and restarts.

Every ten minutes it takes a sample, and restarts one daemon. A store is a folder, a unit's memory, a table, a
kind of queue, an OVN table or a Ceph pool. The growth is that of the run's last third, when caches are warm.
Usage: growth.py CLUSTER_FILE MINUTES SAMPLES_FILE. With 0 minutes, it only reports on the samples.
"""

from __future__ import annotations

import itertools
import json
import subprocess
import sys
import time
from pathlib import Path

from fournines.lab.lab import Lab
from fournines.operations.context import open_cluster

FOURNINES, CHURN = Path(sys.executable).with_name("fournines"), Path(__file__).with_name("churn.py")
SAMPLE_S = 600
CONTROLLER_UNITS = ("nova-conductor", "nova-scheduler", "cinder-scheduler", "cinder-volume")

# Each command prints lines of a number and a name.
EVERY_NODE = {
    "KiB": "du -kxs /var/lib/*/ /var/log/* /var/cache/* /var/spool/* /var/tmp /tmp /run/*/ /dev/shm /srv/*",
    "files": "du --inodes -xs /var/lib/*/ /var/log/* /tmp /run/*/ /dev/shm",
    "KiB of memory": """for process in /proc/[0-9]*; do
        echo $(sed -n 's/^RssAnon: *\\(.*\\) kB/\\1/p' $process/status) \
             $(sed -n 's|.*/\\([^/@]*\\).*\\.service.*|\\1|p' $process/cgroup | head -1); done""",
}
ONE_CONTROLLER = {
    "rows": """mariadb -BNe "SELECT CONCAT('SELECT COUNT(*), ', QUOTE(CONCAT(table_schema, '.', table_name)),
                   ' FROM \\`', table_schema, '\\`.\\`', table_name, '\\`;') FROM information_schema.tables
               WHERE table_type = 'BASE TABLE' AND engine = 'InnoDB'" | mariadb -BN""",
    "messages": """for vhost in $(rabbitmqctl -s list_vhosts); do
        rabbitmqctl -s list_queues -p $vhost messages name; done |
        awk '{sub(/[.:]?[0-9a-f-]{32,}.*|[.:](ctl|cmp|sim)[0-9]+.*/, "", $2); print; print 1, "queues"}'""",
    "OVN rows": """for db in nb sb; do ovn-appctl -t /run/ovn/ovn${db}_db.ctl memory/show |
        grep -o 'cells:[0-9]*' | sed "s/cells:\\(.*\\)/\\1 $db-cells/"; done""",
    "objects": "rados df | awk 'NR > 1 && NF > 10 {print $4, $1}'",
}


def measure(lab: Lab, node: str, commands: dict[str, str]) -> dict[str, int]:
    """By store. One that does not answer is left out."""
    found: dict[str, int] = {}
    for unit, command in commands.items():
        done = subprocess.run([*lab.machine(node).enter_argv(), "sh", "-c", command], check=False, text=True,
                              capture_output=True, timeout=900)
        for line in done.stdout.splitlines():
            number, *name = line.split()[:2] or [""]
            if number.isdecimal() and name:
                store = f"{node} {name[0]} ({unit})"
                found[store] = found.get(store, 0) + int(number)
    return found


def run(file: Path, minutes: int, samples: Path) -> None:
    cluster = open_cluster(file).cluster
    lab, controller, compute = Lab(cluster), cluster.controllers[0].name, cluster.computes[0].name
    # The measured controller's daemons keep running, so that their memory can grow.
    restarts = itertools.cycle([(cluster.controllers[1].name, unit) for unit in CONTROLLER_UNITS]
                               + [(cluster.computes[-1].name, "nova-compute")])
    cycles = samples.with_suffix(".cycles")
    with cycles.open("a") as log, samples.open("a") as output:
        churn = subprocess.Popen([FOURNINES, "lab", "run", "--cluster", file, "--", sys.executable, CHURN],
                                 stdout=log)
        began_s = time.monotonic()
        try:
            for due_s in range(0, minutes * 60 + 1, SAMPLE_S):
                time.sleep(max(0, began_s + due_s - time.monotonic()))
                stores = measure(lab, controller, EVERY_NODE | ONE_CONTROLLER)
                stores |= measure(lab, compute, EVERY_NODE)
                done = cycles.read_text().splitlines().count("done")
                print(json.dumps({"at_s": time.time(), "cycles": done, "stores": stores}), file=output,
                      flush=True)
                node, unit = next(restarts)
                subprocess.run(lab.machine(node).enter_argv(("systemctl", "restart", "--no-block", unit)),
                               check=False)
        finally:
            churn.terminate()
            churn.wait()


def report(samples: Path) -> None:
    """Print each store that has grown, with its last size."""
    taken = [json.loads(line) for line in samples.read_text().splitlines()]
    first, last = taken[(len(taken) - 1) * 2 // 3], taken[-1]
    hours, grown = (last["at_s"] - first["at_s"]) / 3600, 0
    for store, size in sorted(last["stores"].items()):
        if (more := size - first["stores"].get(store, size)) > 0:
            print(f"{more / hours:10.0f} an hour, now {size:9}  {store}")
            grown += 1
    cycles = last["cycles"] - first["cycles"]
    print(f"{cycles} of {last['cycles']} cycles in the last {hours * 60:.0f} minutes")
    print(f"grown {grown} of {len(last['stores'])} stores")


def main(arguments: list[str]) -> int:
    if len(arguments) != 3 or not arguments[1].isdecimal():
        raise SystemExit("usage: growth.py CLUSTER_FILE MINUTES SAMPLES_FILE")
    if minutes := int(arguments[1]):
        run(Path(arguments[0]).resolve(), minutes, Path(arguments[2]))
    report(Path(arguments[2]))
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))

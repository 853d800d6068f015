"""Lab: the machines of one cluster on the lab host. ``up`` creates them and ``down`` removes them.

All methods block. In asynchronous code, call them with ``asyncio.to_thread``.
"""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from types import MappingProxyType

from fournines.blueprint.hardware import Hardware
from fournines.cluster.topology import Cluster
from fournines.distros import DISTROS
from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab import keys, teardown
from fournines.lab.bmc.control import Bmc, BmcStatus
from fournines.lab.drivers import shared_disk, uml_disk
from fournines.lab.drivers.driver import Machine, Power
from fournines.lab.events import Event, Progress, silently
from fournines.lab.hardware_faults import HardwareFaults
from fournines.lab.image import builder, rootfs
from fournines.lab.image.apt_sources import archives
from fournines.lab.image.bare import bare_recipe
from fournines.lab.image.recipe import on_demand_packages, recipe_for
from fournines.lab.layout import Driver, Layout, Made, machines_of, read_layout, write_layout
from fournines.lab.network.bridges import Fabric, client_address
from fournines.lab.paths import Places
from fournines.lab.requirements import demand, refuse_site_networks
from fournines.layers.membership import fencing

BOOT_TIMEOUT_S = 300.0   # a container takes about a second on an idle host


@dataclass(frozen=True, slots=True)
class MachineStatus:
    """The current state of one machine."""

    name: str
    driver: Driver
    power: Power
    addresses: Mapping[str, str]
    """Its address on each network."""
    links: Mapping[str, bool]
    """For each network, whether the link is up and the machine is on."""


@dataclass(frozen=True, slots=True)
class LabStatus:
    """The current state of a lab."""

    name: str
    up: bool
    image: str
    """The key of its node image."""
    namespace: str
    """The network namespace of its bridges and clients."""
    clients: Mapping[str, str]
    """The clients' address on each network."""
    machines: tuple[MachineStatus, ...]
    bmc: BmcStatus | None = None
    """None if the lab is not up."""

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return asdict(self)


class Lab:
    """The lab of one cluster, which has the cluster's name. Nothing is created before ``up``."""

    def __init__(self, cluster: Cluster, *, places: Places | None = None,
                 progress: Progress = silently) -> None:
        self._cluster = cluster
        self._roots = places or Places()
        self._places = self._roots.lab(cluster.name)
        self._progress = progress
        self.fabric = Fabric(cluster)

    @property
    def name(self) -> str:
        return self._cluster.name

    @property
    def ssh_config(self) -> Path:
        """For ``ssh -F``: sets the lab's key, its known hosts and the proxy into its network."""
        return self._places.ssh_config

    @property
    def known_hosts(self) -> Path:
        return self._places.known_hosts

    @property
    def key(self) -> Path:
        """The private key for root on every node."""
        return self._places.key

    @property
    def machines(self) -> tuple[Machine, ...]:
        """In the order of the cluster file. Raises ``LabError`` when the lab is not up."""
        layout = self._layout()
        return tuple(layout.machine(node.name, self._roots.images, self._places)
                     for node in self._cluster.nodes)

    @property
    def drivers(self) -> Mapping[str, Driver]:
        """The driver of each machine, by name. Raises ``LabError`` when the lab is not up."""
        return {name: made.driver for name, made in self._layout().machines.items()}

    @property
    def bmc(self) -> Bmc:
        """The service through which fence agents power the machines. It speaks IPMI if an agent does."""
        address = client_address(self._cluster, self._cluster.networks["management"])
        helpers = DISTROS[self._cluster.distro].fence_agents
        return Bmc(self._roots, self._places, address, speaks_ipmi=any(
            "ipmitool" in helpers.get(each.agent, ()) for each in fencing.entries(self._cluster)))

    def machine(self, name: str) -> Machine:
        """Raises ``LabError`` for a name that the cluster does not have."""
        for machine in self.machines:
            if machine.name == name:
                return machine
        raise LabError(f"lab {self.name} has no machine {name}",
                       hint=f"it has: {', '.join(node.name for node in self._cluster.nodes)}")

    def faults(self, name: str) -> HardwareFaults:
        """Injects faults into a machine's disks, clock and network."""
        return HardwareFaults(self.machine(name), self._layout().machines[name], self._places.node(name))

    def make_image(self, hardware: Mapping[str, Hardware] = MappingProxyType({}), *,
                   bare: bool = False) -> Path:
        """Build the node image unless it is cached, so that ``up`` only has to boot."""
        return self._bootable(self._needed_machines(hardware), bare)[0]

    def up(self, hardware: Mapping[str, Hardware] = MappingProxyType({}), *, own_kernel: bool = False,
           timeout_s: float = BOOT_TIMEOUT_S, bare: bool = False) -> LabStatus:
        """Power all machines on and wait until they accept logins.

        A running machine is untouched, and one that is off boots from its disk. An interrupted call rolls
        back.

        ``hardware`` is what the layers need of each node. A node that needs its own kernel or disks gets
        them, and the others are containers. ``own_kernel`` gives every node a kernel. ``bare`` gives the
        nodes only a base system and a local package repository.
        """
        refuse_site_networks(self._cluster)
        wanted = self._needed_machines(hardware, own_kernel=own_kernel)
        with teardown.alone(self.name, self._roots):
            fresh = not self._places.state.exists()
            started: list[Machine] = []
            try:
                if fresh:
                    self._prepare(wanted, bare)
                else:
                    self._check_sufficient(wanted, bare)
                self.fabric.create()
                self.bmc.start()
                self._boot(started, timeout_s)
            except BaseException:
                self._progress(Event("lab", "rolling back"))
                if fresh:
                    teardown.remove(self.name, self._roots, self._progress)
                else:
                    for machine in started:
                        machine.power_off()
                raise
        return self.status()

    def status(self) -> LabStatus:
        """The current state. Also works for a lab that is not up."""
        clients = {network.name: str(client_address(self._cluster, network))
                   for network in self._cluster.networks.values()}
        up = self._places.state.exists()
        machines = self.machines if up else ()
        return LabStatus(self.name, up, self._layout().image if up else "", self.fabric.namespace, clients,
                         tuple(self._status_of(machine) for machine in machines),
                         self.bmc.status(tuple(machine.name for machine in machines)) if up else None)

    def down(self) -> None:
        """Power off and remove everything except the image."""
        teardown.take_down(self.name, self._roots, self._progress)

    def inside(self, argv: Sequence[str] = ()) -> tuple[str, ...]:
        """The lab host command that runs ``argv`` on the lab's client network."""
        return self.fabric.inside(argv)

    def _status_of(self, machine: Machine) -> MachineStatus:
        node = self._cluster.node(machine.name)
        return MachineStatus(machine.name, self._layout().machines[machine.name].driver, machine.power,
                             {name: str(address) for name, address in node.addresses.items()},
                             {name: machine.has_link(name) for name in machine.networks})

    def _needed_machines(self, hardware: Mapping[str, Hardware], *,
                         own_kernel: bool = False) -> Mapping[str, Made]:
        """The machines that the cluster needs. Raises ``LabUnavailable`` if this host cannot run them."""
        wanted = machines_of(self._cluster, hardware, own_kernel=own_kernel)
        demand(own_kernel=any(made.driver is Driver.UML for made in wanted.values()),
               shared_disks=any(disk.shared for made in wanted.values() for disk in made.disks))
        return wanted

    def _bootable(self, wanted: Mapping[str, Made], bare: bool) -> tuple[Path, str]:
        """The image, and the name of its UML system, which is empty if no machine has its own kernel."""
        distro = DISTROS[self._cluster.distro]
        found = archives(distro.codename)
        recipe = recipe_for(distro, found, self._cluster.layers, on_demand_packages(self._cluster))
        if bare:
            recipe = bare_recipe(recipe, distro)
        made = builder.ensure(self._roots.images, recipe, self._progress, self._images_in_use())
        kernels = any(machine.driver is Driver.UML for machine in wanted.values())
        if not kernels:
            return made, ""
        mirrors = [archive for archive in found if archive.suite == distro.codename]
        return made, uml_disk.ensure(made, mirrors, self._progress).name

    def _prepare(self, wanted: Mapping[str, Made], bare: bool) -> None:
        """Write the keys and each node's files. The state file comes last and marks them complete."""
        made, system = self._bootable(wanted, bare)
        shutil.rmtree(self._places.nodes, ignore_errors=True)
        self.bmc.prepare()
        trusted = rootfs.trust(builder.root_of(made), self.bmc.authority.encode())
        login = keys.write_login_key(self._places.key, f"fournines lab {self.name}")
        known = []
        for node in self._cluster.nodes:
            private, public = keys.make_pair(f"root@{node.name}")
            known.append(keys.known_host([node.name, *node.addresses.values()], public))
            files = (*trusted, *rootfs.own_files(self._cluster, node, login_key=login, host_private=private,
                                                 host_public=public))
            if wanted[node.name].driver is Driver.UML:
                uml_disk.prepare(self._places.node(node.name), files, wanted[node.name].disks)
            else:
                rootfs.write(self._places.node(node.name), files)
        shared_disk.prepare({node.name: self._places.node(node.name) for node in self._cluster.nodes},
                            {name: made.disks for name, made in wanted.items()})
        write_durably(self._places.known_hosts, "".join(known).encode(), 0o644)
        config = keys.ssh_config(self._cluster, self.fabric.path, self._places.key, self._places.known_hosts)
        write_durably(self._places.ssh_config, config.encode(), 0o644)
        write_layout(self._places.state, Layout(self.name, made.name, system, tuple(self._cluster.networks),
                                                wanted, bare))

    def _boot(self, started: list[Machine], timeout_s: float) -> None:
        begun = time.monotonic()
        for machine in self.machines:
            if machine.power is Power.FROZEN:
                raise LabError(f"{machine.name} is frozen", hint=f"fournines lab power {machine.name} thaw")
            if not machine.power.runs:
                self._progress(Event(machine.name, "power on"))
                started.append(machine)
                machine.power_on()
        for machine in self.machines:
            machine.wait_up(timeout_s - (time.monotonic() - begun))
            self._progress(Event(machine.name, "is up"))

    def _layout(self) -> Layout:
        """The layout that the lab was created with. Machines of nodes since removed are left untouched."""
        layout = read_layout(self._places.state)
        if layout is None:
            raise LabError(f"lab {self.name} is not up", hint="fournines lab up CLUSTER_FILE")
        made = {name: machine.addresses for name, machine in layout.machines.items()}
        if any(made.get(node.name) != {name: str(address) for name, address in node.addresses.items()}
               for node in self._cluster.nodes):
            raise LabError(f"lab {self.name} was created for other nodes or addresses than the file has now",
                           hint="fournines lab down, then up again")
        return layout

    def _check_sufficient(self, wanted: Mapping[str, Made], bare: bool) -> None:
        """An existing lab may have more than is needed, but not less."""
        if bare and not self._layout().bare:
            raise LabError(f"lab {self.name} was created without --bare, so its packages are installed",
                           hint="fournines lab down, then up again")
        there = self._layout().machines
        lacking = [name for name, made in wanted.items()
                   if (made.driver is Driver.UML and there[name].driver is not Driver.UML)
                   or set(made.disks) - set(there[name].disks)]
        if lacking:
            raise LabError(f"lab {self.name} lacks the kernels or disks that are now needed on "
                           f"{', '.join(lacking)}", hint="fournines lab down, then up again")

    def _images_in_use(self) -> set[str]:
        """The keys of the images that labs on this host use."""
        return {str(json.loads(state.read_text())["image"])
                for state in self._roots.labs.glob("*/lab.json")}

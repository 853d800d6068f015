"""Lab: the machines of one cluster on the lab host. ``up`` creates them and ``down`` removes them.

All methods block. In asynchronous code, call them with ``asyncio.to_thread``.
"""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from types import MappingProxyType

from fournines.blueprint.hardware import Hardware
from fournines.cluster.topology import Cluster, Node
from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab import changes, keys, teardown
from fournines.lab.bmc.control import Bmc, BmcStatus
from fournines.lab.drivers import qemu_program, uml_disk
from fournines.lab.drivers.driver import Machine, Power
from fournines.lab.drivers.uml import UmlMachine
from fournines.lab.events import Event, Progress, silently
from fournines.lab.hardware_faults import HardwareFaults
from fournines.lab.image import builder, rootfs
from fournines.lab.image.apt_sources import archives
from fournines.lab.image.bare import bare_recipe
from fournines.lab.image.recipe import on_demand_packages, recipe_for, virtual_recipe
from fournines.lab.install import install
from fournines.lab.layout import Driver, Layout, Made, machines_of, read_layout, write_layout
from fournines.lab.network import between_sites
from fournines.lab.network.bridges import Fabric, client_address, segments
from fournines.lab.paths import Paths
from fournines.lab.process import run
from fournines.lab.requirements import demand, refuse_site_networks
from fournines.layers.pacemaker import fencing

BOOT_TIMEOUT_S = 300.0   # a container takes about a second on an idle host
FENCING_TARGETS = 2      # how many recovery targets a reinstallation waits for the fencing of the former node
POLL_S, AGENT_S = 0.2, 2.0   # a fence agent reads the power state once more after its last action


@dataclass(frozen=True, slots=True)
class MachineStatus:
    """The current state of one machine."""

    name: str
    driver: Driver
    power: Power
    addresses: Mapping[str, str]
    """Its address on each network."""
    links: Mapping[str, bool]
    """For each network and member of a bond, whether the link is up and the machine is on."""
    in_file: bool = True
    """False for the machine of a node that has left the cluster file, but not yet the cluster."""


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

    def __init__(self, cluster: Cluster, *, paths: Paths | None = None,
                 progress: Progress = silently) -> None:
        self._cluster = cluster
        self._roots = paths or Paths()
        self._paths = self._roots.lab(cluster.site_name)
        self._progress = progress

    @property
    def name(self) -> str:
        return self._cluster.site_name

    @property
    def fabric(self) -> Fabric:
        layout = read_layout(self._paths.state)
        return Fabric(self._cluster, layout.cabled if layout else ())

    @property
    def ssh_config(self) -> Path:
        """For ``ssh -F``: sets the lab's key, its known hosts and the proxy into its network."""
        return self._paths.ssh_config

    @property
    def known_hosts(self) -> Path:
        return self._paths.known_hosts

    @property
    def key(self) -> Path:
        """The private key for root on every node."""
        return self._paths.key

    @property
    def machines(self) -> tuple[Machine, ...]:
        """In the order of the cluster file. Raises ``LabError`` when the lab is not up, or has not yet
        followed a change of the file."""
        layout = self._layout()
        changes.check_followed(self._cluster, layout)
        return tuple(layout.machine(node.name, self._roots.images, self._paths)
                     for node in self._cluster.nodes)

    @property
    def drivers(self) -> Mapping[str, Driver]:
        """The driver of each machine, by name. Raises ``LabError`` when the lab is not up."""
        return {name: made.driver for name, made in self._layout().machines.items()}

    @property
    def pinned(self) -> Mapping[str, int]:
        """The host's core of each machine that can use only one."""
        return {machine.name: machine.cpu for machine in self.machines if isinstance(machine, UmlMachine)}

    @property
    def bmc(self) -> Bmc:
        """The service through which fence agents power the machines. It speaks IPMI if an agent does."""
        address = client_address(self._cluster, self._cluster.networks["management"])
        helpers = self._cluster.platform.distribution.fence_agents
        return Bmc(self._roots, self._paths, address, speaks_ipmi=any(
            "ipmitool" in helpers.get(each.agent, ()) for each in fencing.entries(self._cluster)))

    def machine(self, name: str) -> Machine:
        """Also that of a node that has left the file. Raises ``LabError`` for any other name."""
        layout = self._layout()
        if name not in layout.machines:
            raise LabError(f"lab {self.name} has no machine {name}",
                           hint=f"it has: {', '.join(layout.machines)}")
        return layout.machine(name, self._roots.images, self._paths)

    def faults(self, name: str) -> HardwareFaults:
        """Injects faults into a machine's disks, clock and network."""
        return HardwareFaults(self.machine(name), self._layout().machines[name], self._paths.node(name))

    def make_image(self, hardware: Mapping[str, Hardware] = MappingProxyType({}), *,
                   bare: bool = False) -> Path:
        """Build the node image unless it is cached, so that ``up`` only has to boot."""
        return self._bootable(self._needed_machines(hardware), bare)[0]

    def up(self, hardware: Mapping[str, Hardware] = MappingProxyType({}), *, own_kernel: bool = False,
           timeout_s: float = BOOT_TIMEOUT_S, bare: bool = False) -> LabStatus:
        """Power all machines on and wait until they accept logins.

        A running machine is untouched, and one that is off boots from its disk. An interrupted call rolls
        back. A running lab follows the file: a new node gets a machine, and one with other addresses is
        rebooted with them. The machine of a node that has left the file stays as it is, until ``discard``.

        ``hardware`` is what the layers need of each node. A node that needs its own kernel or disks gets
        them, and the others are containers. ``own_kernel`` gives every node a kernel. ``bare`` gives the
        nodes only a base system and a local package repository.
        """
        refuse_site_networks(self._cluster)
        desired = self._needed_machines(hardware, own_kernel=own_kernel)
        with teardown.alone(self.name, self._roots):
            fresh = not self._paths.state.exists()
            started: list[Machine] = []
            try:
                if fresh:
                    self._prepare(desired, bare)
                else:
                    changes.check_sufficient(self._cluster, self._layout(), desired, bare=bare)
                    self._check_followable(self._cluster.nodes)
                self.fabric.create()
                self._readdress(timeout_s)
                self._add(desired)
                self.bmc.start()
                self._boot(self.machines, started, timeout_s)
            except BaseException:
                self._progress(Event("lab", "rolling back"))
                if fresh:
                    teardown.remove(self.name, self._roots, self._progress)
                else:
                    for machine in started:
                        machine.power_off()
                raise
        return self.status()

    def add_machines(self, hardware: Mapping[str, Hardware] = MappingProxyType({})) -> None:
        """Create and boot a machine for each node that has none. The other machines are untouched."""
        if not changes.added(self._cluster, self._layout()):
            return
        refuse_site_networks(self._cluster)
        desired = self._needed_machines(hardware)
        with teardown.alone(self.name, self._roots):
            added = changes.added(self._cluster, self._layout())
            self._check_followable(added)
            self._add(desired)
            self._boot([self.machine(node.name) for node in added], [], BOOT_TIMEOUT_S)

    def reinstall(self, names: Sequence[str], timeout_s: float = BOOT_TIMEOUT_S) -> None:
        """Cut the machines' power, and boot them with blank disks, new host keys and the file's addresses.

        All lose power before the first is back. Shared disks keep their data.
        """
        machines = [self.machine(name) for name in dict.fromkeys(names)]
        known = {node.name: node for node in self._cluster.nodes}
        if gone := [name for name in names if name not in known]:
            raise LabError(f"{gone[0]} is no longer in the cluster file",
                           hint=f"put it back to reinstall it, or run fournines node remove {gone[0]}")
        with teardown.alone(self.name, self._roots):
            self._check_followable([known[name] for name in names])
            running = [machine for machine in machines if machine.power.runs]
            for machine in machines:
                self._progress(Event(machine.name, "power off"))
                machine.power_off()
            self._await_fencing(running)
            for machine in machines:
                self._progress(Event(machine.name, "wiping its disks"))
                machine.reinstall(partial(self._install, known[machine.name]))
            self.fabric.create()
            self._boot([self.machine(machine.name) for machine in machines], [], timeout_s, fenceable=True)

    def discard(self, name: str) -> None:
        """Power off and delete the machine of a node that has left the file, if there is one."""
        if any(node.name == name for node in self._cluster.nodes):
            raise LabError(f"{name} is still in the cluster file", hint="remove it there first")
        with teardown.alone(self.name, self._roots):
            layout = self._layout()
            if name in layout.machines:
                self._progress(Event(name, "power off and delete"))
                self.machine(name).power_off()
                self._record(layout.with_machines({other: made for other, made in layout.machines.items()
                                                   if other != name}))
                keys.forget_host(self._paths.known_hosts, name)
                shutil.rmtree(self._paths.node(name).directory)

    def status(self) -> LabStatus:
        """The current state. Also works for a lab that is not up."""
        clients = {network.name: str(client_address(self._cluster, network))
                   for network in self._cluster.networks.values()}
        up = self._paths.state.exists()
        machines = [self.machine(name) for name in self._layout().machines] if up else []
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
        made = self._layout().machines[machine.name]
        return MachineStatus(machine.name, made.driver, machine.power, made.addresses,
                             {name: machine.has_link(name) for name in machine.links},
                             any(node.name == machine.name for node in self._cluster.nodes))

    def _needed_machines(self, hardware: Mapping[str, Hardware], *,
                         own_kernel: bool = False) -> Mapping[str, Made]:
        """The machines that the cluster needs. Raises ``LabUnavailable`` if this host cannot run them."""
        desired = machines_of(self._cluster, hardware, own_kernel=own_kernel)
        drivers = {made.driver for made in desired.values()}
        if Driver.UML in drivers and "firewall" in self._cluster.layers:
            raise LabError("the kernel of the lab's User-Mode Linux machines cannot run the layer firewall",
                           hint="use a copy of the cluster file without that layer")
        demand(own_kernel=bool(drivers - {Driver.NSPAWN}),
               shared_disks=any(disk.shared for made in desired.values() for disk in made.disks))
        return desired

    def _bootable(self, desired: Mapping[str, Made], bare: bool) -> tuple[Path, str]:
        """The image, and the name of its UML system."""
        distro = self._cluster.platform.distro
        recipe = recipe_for(distro, archives(distro.codename), self._cluster.layers,
                            on_demand_packages(self._cluster))
        if bare:
            recipe = bare_recipe(recipe, distro)
        virtual = any(made.driver is Driver.QEMU for made in desired.values())
        made = builder.ensure(self._roots.images, virtual_recipe(recipe) if virtual else recipe,
                              self._progress, self._images_in_use(), self._cluster.wheels.index)
        if virtual:
            qemu_program.ensure(made, self._progress)
        return made, self._system(made, desired.values())

    def _system(self, image: Path, machines: Collection[Made]) -> str:
        """The name of the image's UML system. Empty if no machine needs it."""
        if not any(machine.driver is Driver.UML for machine in machines):
            return ""
        codename = self._cluster.platform.distribution.codename
        mirrors = [archive for archive in archives(codename) if archive.suite == codename]
        return uml_disk.ensure(image, mirrors, self._progress).name

    def _prepare(self, desired: Mapping[str, Made], bare: bool) -> None:
        """Write the keys and each node's files. The state file comes last and marks them complete."""
        made, system = self._bootable(desired, bare)
        shutil.rmtree(self._paths.nodes, ignore_errors=True)
        self._paths.known_hosts.unlink(missing_ok=True)
        self.bmc.prepare()
        keys.write_login_key(self._paths.key, f"fournines lab {self.name}")
        layout = Layout(self.name, made.name, system, segments(self._cluster), desired, bare)
        for node in self._cluster.nodes:
            if desired[node.name].driver is Driver.QEMU:
                self._progress(Event(node.name, "writing its system disk"))
            install(self._cluster, node, layout, self._roots.images, self._paths)
        self._record(layout)

    def _add(self, desired: Mapping[str, Made]) -> None:
        """Install a machine for each node that has none."""
        layout = self._layout()
        if not (added := changes.added(self._cluster, layout)):
            return
        changes.check_bootable(self._cluster, desired, self._roots.images / layout.image)
        layout = layout.with_machines({**desired, **layout.machines})   # those that left come last
        layout = replace(layout, system=layout.system or self._system(self._roots.images / layout.image,
                                                                      layout.machines.values()))
        for node in added:
            self._progress(Event(node.name, "creating its machine"))
            install(self._cluster, node, layout, self._roots.images, self._paths)
        self._record(layout)

    def _await_fencing(self, lost: Sequence[Machine]) -> None:
        """A real installation takes longer than fencing. Here the BMC would hit the new system."""
        members = [node.name for node in self._cluster.controllers if node.name in self._layout().machines]
        fenced = {node.name for node in self._cluster.fenced_nodes}
        lost = [machine for machine in lost if machine.name in fenced]
        if (lost and "membership" in self._cluster.layers and self.bmc.running
                and any(self.machine(name).power is Power.ON for name in members)):
            self._progress(Event("lab", "waiting for Pacemaker to fence"))
            end = time.monotonic() + FENCING_TARGETS * self._cluster.recovery.recover_within_s
            while time.monotonic() < end and any(machine.power is Power.OFF for machine in lost):
                time.sleep(POLL_S)
            time.sleep(AGENT_S)

    def _install(self, node: Node) -> None:
        layout = changes.with_addresses_of(self._cluster, self._layout(), node)
        install(self._cluster, node, layout, self._roots.images, self._paths)
        self._record(layout)

    def _readdress(self, timeout_s: float) -> None:
        """Write the file's addresses to each machine that has others, and shut it down."""
        for node in changes.readdressed(self._cluster, self._layout()):
            machine = self.machine(node.name)
            if machine.power is not Power.ON:
                self._boot([machine], [], timeout_s)
            self._progress(Event(node.name, "shutting down to change its addresses"))
            run(machine.enter_argv(["tee", f"/{rootfs.INTERFACES}"]), timeout_s=timeout_s,
                stdin=rootfs.interfaces(self._cluster, node))
            machine.shut_down(timeout_s)
            keys.remember_host(self._paths.known_hosts, node)
            self._record(changes.with_addresses_of(self._cluster, self._layout(), node))

    def _record(self, layout: Layout) -> None:
        """Store the layout. A running BMC is restarted, because it reads the layout once."""
        if layout == read_layout(self._paths.state):
            return
        addresses = {name: made.addresses["management"] for name, made in layout.machines.items()}
        config = keys.ssh_config(addresses, self.fabric.path, self._paths.key, self._paths.known_hosts)
        write_durably(self._paths.ssh_config, config.encode(), 0o644)
        write_layout(self._paths.state, layout)
        if self.bmc.running:
            self.bmc.stop()
            self.bmc.start()

    def _boot(self, machines: Sequence[Machine], started: list[Machine], timeout_s: float, *,
              fenceable: bool = False) -> None:
        """``fenceable``: the cluster may still fence a machine for having been off. It is booted again."""
        end = time.monotonic() + timeout_s
        for machine in machines:
            if machine.power is Power.FROZEN:
                raise LabError(f"{machine.name} is frozen", hint=f"fournines lab power {machine.name} thaw")
            if not machine.power.runs:
                self._progress(Event(machine.name, "power on"))
                started.append(machine)
                machine.power_on()
        for machine in machines:
            try:
                machine.wait_up(end - time.monotonic())
            except LabError:
                if not (fenceable and machine.power is not Power.ON):
                    raise
                machine.power_on()
                machine.wait_up(end - time.monotonic())
            self._progress(Event(machine.name, "is up"))
        if self._cluster.sites:
            self._route_to_other_site(machines, timeout_s)

    def _route_to_other_site(self, machines: Sequence[Machine], timeout_s: float) -> None:
        """Also on running machines, because a lab may get its second site later."""
        between_sites.join(self._cluster)
        install_and_run = ["sh", "-c", 'cat >"$0" && chmod 755 "$0" && "$0"', between_sites.ROUTES_FILE]
        by_name = {node.name: node for node in self._cluster.nodes}
        for machine in machines:
            run(machine.enter_argv(install_and_run), timeout_s=timeout_s,
                stdin=between_sites.routes_script(self._cluster, by_name[machine.name]))

    def _layout(self) -> Layout:
        """The lab's machines, which may differ from the file's nodes."""
        layout = read_layout(self._paths.state)
        if layout is None:
            raise LabError(f"lab {self.name} is not up", hint="fournines lab up CLUSTER_FILE")
        return layout

    def _check_followable(self, nodes: Sequence[Node]) -> None:
        changes.check_followable(self._cluster, self._layout(), nodes, self.machine)

    def _images_in_use(self) -> set[str]:
        """The keys of the images that labs on this host use."""
        return {str(json.loads(state.read_text())["image"])
                for state in self._roots.labs.glob("*/lab.json")}

"""An operation, its stages, and the context in which they are chosen and run."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Concatenate, ParamSpec, TypeAlias, TypeVar, cast

from fournines import layers
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.out_for_repair import Record
from fournines.engine import os_release
from fournines.engine.compile import Blueprint, compute_only
from fournines.engine.observe import Asked, observe_twice
from fournines.engine.verify import missing
from fournines.engine.wait_healthy import check
from fournines.errors import Refused
from fournines.layers.common.layer import Site, lifecycles
from fournines.layers.common.lifecycle import Lifecycle, Skip
from fournines.operations.connection import Location
from fournines.operations.context import Notify, Opened, ignore
from fournines.operations.location.ssh import OverSsh
from fournines.operations.record.repairs import read_repairs

if TYPE_CHECKING:
    from fournines.blueprint.contribution import Invariant
    from fournines.blueprint.snapshot import Probe, Snapshot
    from fournines.cluster.secrets import SecretStore
    from fournines.transport.node import Node

Arguments = ParamSpec("Arguments")
Value = TypeVar("Value")
Phase = TypeVar("Phase")
Contribute: TypeAlias = Callable[Concatenate[Site, Arguments], Work]
"""Gives one layer's work, from the site and the operation's arguments."""


@dataclass
class Context:
    """The connected cluster, during one preview or run."""

    opened: Opened
    nodes: Mapping[str, Node]
    notice: Notify = ignore
    location: Location = field(default_factory=OverSsh)
    remembered: dict[str, object] = field(default_factory=dict)
    uses_secrets: bool = True
    result: dict[str, object] = field(default_factory=dict)
    """Plain data for the caller, without secrets. It ends up in ``OperationEnded``."""
    stop: asyncio.Event = field(default_factory=asyncio.Event)
    """Set by the first Ctrl-C. Long local work should check it, and raise ``Interrupted``."""
    closing: AsyncExitStack = field(default_factory=AsyncExitStack)
    """Closed when the preview or run ends."""
    skipped: tuple[str, ...] = ()
    """The compute-only nodes that the operation goes on without."""
    failed: dict[str, str] = field(default_factory=dict)
    """Those of them that have failed in this run, each with the cause."""
    confirmed_steps: frozenset[str] | None = None
    """The names of the steps in the preview that the operator confirmed. None if there was no preview."""
    repairs: Record = field(default_factory=Record)
    """The computes that were out for repair when the operation began."""

    @cached_property
    def store(self) -> SecretStore:
        """The secret store."""
        return self.opened.store()

    @cached_property
    def site(self) -> Site:
        """What layers read. Like ``blueprint``, it generates the secrets that do not exist yet."""
        return self.opened.site(self.store)

    @cached_property
    def blueprint(self) -> Blueprint:
        """The blueprint of an ordinary apply."""
        if self.uses_secrets:
            return self.opened.blueprint(self.store)
        blueprint = self.opened.blueprint_with_placeholders()
        return replace(blueprint, files=dict.fromkeys(blueprint.nodes, ()))

    @property
    def paced(self) -> bool:
        """Whether health checks run few probes at a time."""
        return self.location.is_paced(self.opened.cluster)

    @property
    def lifecycles(self) -> dict[str, Lifecycle]:
        """Of the cluster's layers, by name and in start order."""
        return lifecycles(self.opened.cluster, layers.LAYERS)

    def mask(self, text: str) -> str:
        """The text with every secret hidden."""
        return self.store.mask(text) if self.uses_secrets else text

    def reload(self) -> None:
        """Forget what was derived from the secret store."""
        for name in ("store", "site", "blueprint"):
            vars(self).pop(name, None)

    def of_layers(self, table: Mapping[str, Contribute[Arguments]], /,
                  *arguments: Arguments.args, **keywords: Arguments.kwargs) -> Work:
        """The work of the layers in ``table`` that the cluster has, one after the other in that order."""
        work = Work()
        for layer, contribute in table.items():
            if layer in self.opened.cluster.layers:
                work = work.then(contribute(self.site, *arguments, **keywords))
        return work

    def in_phases(self, phases: Iterable[Phase],
                  part_of: Callable[[Lifecycle], Mapping[Phase, Contribute[Arguments]] | Skip], /,
                  *arguments: Arguments.args, **keywords: Arguments.kwargs) -> Work:
        """The layers' work for these phases, one after the other. ``part_of`` selects the operation in a
        layer's lifecycle, such as its drain."""
        work = Work()
        for phase in phases:
            table = {}
            for layer, lifecycle in self.lifecycles.items():
                part = part_of(lifecycle)
                if not isinstance(part, Skip) and phase in part:
                    table[layer] = part[phase]
            work = work.then(self.of_layers(table, *arguments, **keywords))
        return work

    def remember(self, key: str, value: Value) -> Value:
        """The value from an unfinished earlier run of this operation, else ``value``, which must be JSON.

        It is on disk before the next stage starts, until the operation is done. Use it only for what the
        nodes cannot tell, such as their boot ids before a reboot, and never for secrets.
        """
        return cast("Value", self.remembered.setdefault(key, value))

    async def observe(self, probes: Sequence[Probe], only: Collection[Asked] | None = None) -> Snapshot:
        """Run the probes on their nodes, or only the pairs in ``only``."""
        pairs = [(node, probe.name) for probe in probes for node in probe.requests] if only is None else only
        return await observe_twice(self.nodes, probes, pairs)

    async def skip_computes_in_repair(self) -> None:
        """Read ``repairs``, and go on without those of its nodes that are only computes."""
        self.repairs = await read_repairs(self.opened.cluster, self.nodes)
        self.skipped = tuple(sorted(compute_only(self.opened.cluster).intersection(self.repairs.computes)))

    async def skip_lost_computes(self, afterwards: str) -> None:
        """Go on without the compute-only nodes that do not answer. ``afterwards`` says how they catch up."""
        computes = sorted(self.blueprint.computes)
        in_repair = [name for name in computes if name in self.repairs.computes]
        others = [name for name in computes if name not in in_repair]
        snapshot = await self.observe([os_release.probe(others)])
        lost = [name for name in others if name in snapshot.gone]
        self.skipped = tuple(sorted((*lost, *in_repair)))
        for why, names in (("unreachable", lost), ("out for repair", in_repair)):
            if names:
                self.result["skipped_nodes"] = list(self.skipped)
                self.notice(f"{why}, and skipped: {name_list(names)}. {afterwards}")

    async def require_healthy(self) -> None:
        """Raise ``Refused`` unless every required invariant holds, leaving out the skipped nodes."""
        checked = await check(self.blueprint, self.nodes, 0.0, without=set(self.skipped), paced=self.paced)
        if problems := missing(checked):
            raise Refused(f"the cluster is not healthy: {problems[0]}",
                          hint="nothing was changed. See fournines verify")


@dataclass(frozen=True, slots=True)
class Steps:
    """A stage that plans and runs steps. The plan is made when the stage is reached.

    Unlike in an apply, a compute-only node that fails is not skipped unless ``batched`` is set.
    """

    title: str
    work: Work | Callable[[Context], Work]
    """A function is called when the stage is reached, so a preview of a later stage shows only its title."""
    healthy_within_s: float | None = None
    """If set, the stage ends by waiting this long for every invariant of the cluster."""
    without: tuple[str, ...] = ()
    """The nodes that this wait leaves out."""
    batched: bool = False
    """Treat compute-only nodes as an apply does: change them in batches, and skip those that fail."""
    awaits: Callable[[Invariant], bool] | None = None
    """Chooses the invariants to wait for, if not all."""


@dataclass(frozen=True, slots=True)
class SideBySide:
    """A stage like ``Steps`` for several compute-only nodes. One that fails is skipped from then on."""

    title: str
    works: Mapping[str, Work]
    """By node. A preview shows the first. Probes that ask a controller about one of them name that one."""
    may_fail: int
    """How many computes may have failed in the whole operation, before a failure here ends it."""
    healthy_within_s: float | None = None
    awaits: Callable[[Invariant], bool] | None = None


@dataclass(frozen=True, slots=True)
class Apply:
    """A stage that is an ordinary apply, including its final check."""

    title: str = "apply the cluster file"
    opened: Opened | None = None
    """Another state of the cluster to apply. Its nodes must be among those of the operation."""
    adapt: Callable[[Blueprint], Blueprint] | None = None
    """Changes the blueprint first, for example to leave out steps."""
    every_node: bool = False
    """End the operation if it skips a node that is not in ``Context.skipped``: later stages rely on it."""
    may_fail: int = 0
    """With ``every_node``, as for ``SideBySide``."""


@dataclass(frozen=True, slots=True)
class Local:
    """A stage that is not a plan, such as writing an archive or changing the secret store.

    It runs again when an unfinished operation is repeated. It fails by raising ``FourninesError``.
    """

    title: str
    run: Callable[[Context], Awaitable[None]]


Stage: TypeAlias = Steps | SideBySide | Apply | Local


@dataclass(frozen=True, slots=True)
class Operation:
    """Stages that run in order under the cluster's lock. The first that fails ends the operation."""

    name: str
    """As the operator would say it: ``drain ctl1``. A run continues an unfinished one of the same name."""
    stages: Callable[[Context], Awaitable[Sequence[Stage]]]
    """Chooses the stages. It may observe and raise ``Refused``, but changes nothing."""
    question: str = ""
    """What the command line asks before running it, if anything."""
    uses_secrets: bool = True
    """If not, it works without the secret store, and ``Context.blueprint`` is good only for its probes."""
    repairs: bool = False
    """It may run during an unfinished upgrade to another release, which a lost node would block for good."""
    is_rotation: bool = False
    """Nodes must take its changes to the secret store in stages, so no others may share that store."""

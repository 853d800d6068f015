"""The steps that create the volume: start glusterd, probe peers, create, set options, start, mount."""

from __future__ import annotations

from fournines.blueprint.preconditions import no_entry
from fournines.blueprint.predicate import All, Answers, Either, Fact, OnEvery, OnOthers, Predicate, Test
from fournines.blueprint.requests import NODE_PYTHON, Request, Run
from fournines.blueprint.scripts import run_once
from fournines.blueprint.steps import Gate, On, Service, Step, start_of
from fournines.cluster.topology import Node
from fournines.layers.common.layer import Site
from fournines.layers.glusterfs import artifacts, health
from fournines.layers.glusterfs.spec import ImagesSpec

INTRODUCE, REACH = ("images: introduce the members to one another",
                    "images: wait until every member has reached every other")
CREATE, SET, START = ("images: create the volume", "images: set the volume's options",
                      "images: start the volume")
ADD, BRICKS_SCRIPT = "images: add the missing bricks", "images_bricks.py"
REACH_S = 90.0
START_DAEMON = start_of("images", artifacts.GLUSTERD_UNIT)


def gluster(*words: str) -> Run:
    """A ``gluster`` command. It involves all members, so one slow member delays it."""
    return Run(("gluster", "--mode=script", *words), timeout_s=120.0)


def services(site: Site) -> tuple[Service, ...]:
    """Restarting glusterd briefly stops the node's brick, so all other bricks must be healthy."""
    members = tuple(node.name for node in artifacts.copies(site.cluster))
    return (
        Service(artifacts.GLUSTERD_UNIT, members, (artifacts.GLUSTERD_FILE, artifacts.GLUSTERD_DROP_IN),
                ready=Gate(Answers(health.DAEMON), 60.0),
                others_ok=OnOthers(members, health.all_copies(len(members)))),
        Service(artifacts.MOUNT_UNIT, site.controllers,
                (f"/etc/systemd/system/{artifacts.MOUNT_UNIT}", artifacts.SETTINGS_FILE, artifacts.SCRIPT),
                ready=Gate(health.usable(len(members)), 90.0),
                others_ok=OnOthers(site.controllers, health.usable(len(members))), needs=(ADD,),
                may_start=no_entry(health.LOCAL_FILES),
                refusal=f"the mount would hide the images in {artifacts.MOUNT}: stop Glance, move them to "
                        "another directory, apply again, and copy them back onto the mounted volume"),
        Service(artifacts.WATCHDOG_UNIT, members, artifacts.WATCHDOG_FILES,
                ready=Gate(Fact(health.WATCHDOG), timeout_s=10.0), needs=(START,)),
    )


def steps(site: Site, spec: ImagesSpec) -> tuple[Step, ...]:
    """The commands run on the first member that is not joining, and glusterd propagates them."""
    members = artifacts.copies(site.cluster)
    names = tuple(node.name for node in members)
    first = next((name for name in names if name not in site.joining), names[0])
    bricks = [f"{node.replication}:{artifacts.brick(spec)}" for node in members]
    options = artifacts.volume_options(site)
    known = Fact(health.VOLUME, "peers", Test.GE, len(members) - 1)
    created, started = Fact(health.VOLUME, "created"), Fact(health.VOLUME, "started")
    as_desired = health.options_as(options)

    def step(name: str, why: str, done: Predicate, requests: tuple[Request, ...], needs: str) -> Step:
        return Step(name, On.FIRST, {first: requests}, why, unless=done, until=Gate(done, 60.0),
                    needs=(needs,))

    probing = tuple(gluster("peer", "probe", str(node.replication)) for node in members if node.name != first)
    introduce = step(INTRODUCE, "glusterd accepts commands only from members of its "
                                "pool", OnEvery(names, known),
                     probing, START_DAEMON)
    reach = Step(REACH, On.EACH, {
        name: (Run((*NODE_PYTHON, artifacts.SCRIPT, "reached", str(len(members))), timeout_s=REACH_S),)
        for name in names}, "creating the volume fails until all members are connected", unless=created,
        needs=(INTRODUCE,))
    # force: glusterd would refuse a brick on the root file system, which Fournines only advises against.
    copies = ("replica", str(len(members))) if len(members) > 1 else ()
    request = gluster("volume", "create", artifacts.VOLUME, *copies, *bricks, "force")
    create = Step(CREATE, On.FIRST, {first: (request,)},
                  "each member gets a full replica of the images", unless=created,
                  only_if=OnEvery(names, All((Fact(health.VOLUME, "created", Test.EQ, False),
                                              no_entry(health.BRICK_FILES)))),
                  refusal="if another member already has the volume, bring this node back into its pool "
                          f"(gluster peer status). If {artifacts.brick(spec)} holds files, self-heal could "
                          "delete them: move that directory away. Then apply again",
                  until=Gate(OnEvery(names, created), 60.0), needs=(REACH,))
    words = [word for option in options.items() for word in option]
    return (introduce, reach, create,
            step(SET, "they set its timeouts and quorum, and which nodes may mount it", as_desired,
                 (gluster("volume", "set", artifacts.VOLUME, *words),), CREATE),
            step(START, "a volume can be mounted only after it is started", started,
                 (gluster("volume", "start", artifacts.VOLUME),), SET),
            _add_bricks(members, first, bricks))


def _add_bricks(members: tuple[Node, ...], first: str, bricks: list[str]) -> Step:
    """Self-heal fills a new brick while the volume is in use."""
    has = {node.name: Fact(health.BRICKS, test=Test.HAS, desired=str(node.replication)) for node in members}
    complete = All(tuple(has.values()))
    empty = (Either((present, OnEvery((name,), no_entry(health.BRICK_FILES))))
             for name, present in has.items())
    return Step(ADD, On.FIRST, {first: run_once("glusterfs", BRICKS_SCRIPT, artifacts.VOLUME, "add", *bricks,
                                                timeout_s=600.0)},
                "a node that joins gets a full replica of the images",
                unless=Either((Fact(health.BRICKS, desired=()), complete)), only_if=All(tuple(empty)),
                refusal="a former brick would bring deleted images back: move that directory away, then run "
                        "the command again", until=Gate(complete, 60.0), needs=(START,))

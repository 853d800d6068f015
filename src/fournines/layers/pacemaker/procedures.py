"""The steps that start the members, test fencing and load Pacemaker's configuration."""

from __future__ import annotations

import hashlib
import json
from functools import lru_cache

from fournines.blueprint.predicate import All, Answers, Fact, OnAny, OnEvery, OnOthers, Predicate, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.resources import LOAD_RESOURCES, LOAD_SERVICES, Resources
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of, start_of
from fournines.formats import cib
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import (
    answers,
    arbitrator,
    artifacts,
    authkey,
    configuration,
    fencing,
    health,
    nodelist,
    units,
    watchdog,
)

# Corosync 3.1.7 reads another file only with -c. It also reads a key, and ours may not be installed yet.
_CHECK = ('key=$(mktemp) && trap \'rm -f "$key"\' EXIT && head -c 256 /dev/urandom > "$key" && '
          'sed "s#^totem {#totem {\\n    keyfile: $key#" | corosync -t -c /dev/stdin')
CHECK_COROSYNC = "membership: let Corosync check its configuration"
TEST_FENCING = "membership: try every fencing device"
SEED = "membership: tell Pacemaker how long to wait for others"
START_PACEMAKER = start_of("membership", artifacts.PACEMAKER_UNIT)
RESTART_PACEMAKER = restart_of("membership", artifacts.PACEMAKER_UNIT)
_READY_S, _SETTLED_S = 180.0, 600.0


def services(site: Site) -> tuple[Service, ...]:
    """Restarting Corosync also stops Pacemaker, which first moves its resources away. So members restart one
    at a time, and only while all others are healthy. The next one waits until the resources have started.

    A joining member starts last, because Pacemaker at once runs the cluster's resources on it."""
    names, new = site.controllers, site.joining_controllers
    loaded = LOAD_SERVICES if site.exchange.service_resources else LOAD_RESOURCES
    healthy = health.healthy(site)
    others, guarded = OnOthers(names, healthy), [each.path for each in watchdog.files(site)]
    cached = [each.path for each in fencing.cib_secrets(site)]   # the fencer keeps the values it has read
    joined = All((*_joined(site), *((watchdog.HELD,) if guarded else ())))
    return (
        *arbitrator.services(site, healthy),
        Service(artifacts.COROSYNC_UNIT, names, (*artifacts.COROSYNC_FILES, *guarded),
                Gate(joined, _SETTLED_S), others_ok=others, former_files=(artifacts.AUTHKEY,),
                needs=(CHECK_COROSYNC, authkey.LOAD, watchdog.ARM if guarded else watchdog.DISARM,
                       *arbitrator.needed_by_corosync(site)),
                live_change=nodelist.live_change(site), starts_last=new,
                # If Pacemaker is restarted again while it joins, it needs minutes to rejoin.
                dependents=((artifacts.PACEMAKER_UNIT, All((health.online(), health.idle(site)))),),
                before_last=(nodelist.PURGE, loaded)),
        Service(artifacts.PACEMAKER_UNIT, names, (*artifacts.PACEMAKER_FILES, *cached),
                Gate(All((health.QUORATE, health.online())), _SETTLED_S), others_ok=others,
                needs=(TEST_FENCING, SEED, restart_of("membership", artifacts.COROSYNC_UNIT),
                       *site.exchange.before_pacemaker), starts_last=new, before_last=(units.JOIN_COROSYNC,)),
    )


def _joined(site: Site) -> tuple[Predicate, ...]:
    return (health.QUORATE, *((arbitrator.VOTED,) if site.cluster.arbitrated else ()))


@lru_cache(maxsize=1)
def desired(site: Site) -> str:
    """The input of cib_load.py: the configuration without and with the services."""
    return json.dumps({"early": cib.emit(configuration.early(site)), "whole": artifacts.cib_text(site)})


def preparing(site: Site) -> tuple[Step, ...]:
    """What precedes the layer's files, because a stopped member gets its new files at once."""
    return watchdog.lengthening(site, OnEvery(site.controllers, All((health.QUORATE, health.online()))))


def steps(site: Site) -> tuple[Step, ...]:
    """Fencing is tested before Pacemaker starts, and resources are loaded after their prerequisites."""
    exchange = site.exchange
    # Pacemaker exits if a watchdog is configured and sbd is not running yet.
    armed = (restart_of("membership", artifacts.COROSYNC_UNIT),) if watchdog.entry(site.cluster) else ()
    # A device can verify certificates only once Pacemaker runs with the CA in its environment.
    trusting = (RESTART_PACEMAKER,) if fencing.environment(site.cluster) else ()
    first = _load(site, LOAD_RESOURCES, "early", exchange.resources,
                  (START_PACEMAKER, *armed, *trusting, *exchange.before_resources))
    before = (*arbitrator.steps(site), *watchdog.steps(site), _check_corosync(site), _try_fencing(site),
              authkey.step(site), _seed(site),
              nodelist.purge(site, (restart_of("membership", artifacts.COROSYNC_UNIT),)),
              *watchdog.disarming(site, OnOthers(site.controllers, health.healthy(site)), Gate(
                  All((*_joined(site), health.online())), _READY_S)))
    if not exchange.service_resources:
        return (*before, first)
    return (*before, first,
            _load(site, LOAD_SERVICES, "whole", exchange.resources + exchange.service_resources,
                  (LOAD_RESOURCES, *exchange.before_service_resources)))


def _check_corosync(site: Site) -> Step:
    text = artifacts.corosync_text(site)
    ask = Run(("sh", "-c", _CHECK), stdin=text)
    return Step(CHECK_COROSYNC, On.EACH, dict.fromkeys(site.controllers, (ask,)),
                why="an invalid Corosync configuration must not replace a working one",
                unless=All((Answers(answers.QUORUM), Fact(answers.COROSYNC_CONF, "", Test.EQ,
                                                          hashlib.sha256(text.encode()).hexdigest()))))


def _seed(site: Site) -> Step:
    wait = f"{site.timers.seconds('pacemaker.dc_deadtime'):g}s"
    return Step(SEED, On.EACH, dict.fromkeys(site.controllers, (Run((artifacts.SEED_SCRIPT, wait)),)),
                why="by default a new Pacemaker waits 20 s before it elects its DC",
                unless=Fact(answers.CIB_ON_DISK))


def _try_fencing(site: Site) -> Step:
    names, found = site.controllers, fencing.devices(site.cluster)
    digests, limit_s = fencing.digests(site), site.timers.seconds("pacemaker.operation_timeout")
    content = json.dumps({"timeout_s": limit_s, "devices": [
        {"name": each.name, "node": each.node, "agent": each.agent, "digest": digests[each.name],
         "parameters": fencing.agent_parameters(site, each)} for each in found]})
    ask = Run((artifacts.TEST_SCRIPT, "test"), stdin=content, env=fencing.environment(site.cluster),
              timeout_s=limit_s * (len(found) // 8 + 1))
    return Step(TEST_FENCING, On.EACH, {name: (ask,) for name in names},
                why="an untested device cannot be relied on, so every member first queries the power status "
                    "of every other",
                unless=health.has_tested(digests, {each.name: each.node for each in found}))


def _load(site: Site, name: str, which: str, asked: Resources, needs: tuple[str, ...]) -> Step:
    names = site.established
    asked = asked + configuration.addresses(site)
    elected = Fact(answers.PACEMAKER, "dc", Test.NE, "")
    return Step(name, On.FIRST,
                {node: (Run((artifacts.LOAD_SCRIPT, "load", which), stdin=desired(site), timeout_s=120.0),)
                 for node in names},
                why="the configuration is validated by Pacemaker and loaded in one transaction",
                unless=health.as_desired(which), only_if=All((health.QUORATE, elected, health.MANAGES)),
                refusal="nothing was changed. Bring members back until they have quorum and a DC (fournines "
                        "status), end any maintenance mode, then apply again",
                until=Gate(All((OnAny(names, health.as_desired(which)),
                                *health.settled(asked, site.established))), _SETTLED_S), needs=needs)

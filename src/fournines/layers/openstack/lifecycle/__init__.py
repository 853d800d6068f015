"""What the APIs do in operations. That includes the computes' part, which goes through Nova's API."""

from __future__ import annotations

from fournines.layers.common.lifecycle import (
    Drain,
    Forget,
    Lifecycle,
    Migrations,
    Prepare,
    Restore,
    Resume,
    Shutdown,
    Stop,
    Upgrade,
)
from fournines.layers.openstack import procedures
from fournines.layers.openstack.lifecycle import availability, departure, rolling_upgrade
from fournines.layers.openstack.services.nova import instances
from fournines.layers.openstack.tenant_work import pauses

LIFECYCLE = Lifecycle(
    drain={Drain.REQUESTS: pauses.drain, Drain.SCHEDULING: instances.disable,
           Drain.INSTANCES: instances.drain},
    resume={Resume.CLIENTS: pauses.resume, Resume.INSTANCES: instances.resume},
    depart={Prepare.INSTANCES: departure.prepare, Prepare.DATA: departure.finish_jobs,
            Forget.RECORDS: departure.forget},
    stop=Stop(shutdown={Shutdown.JOBS: pauses.finish}),
    # Keystone's bootstrap sets Fournines's current password, and adds a newer release's roles.
    restore=Restore(held_back=procedures.before_start, repeated=(procedures.BOOTSTRAP,)),
    upgrade=Upgrade(stop_first=True, uses_schemas=True, daemons=rolling_upgrade.daemons,
                    migrations=Migrations(rolling_upgrade.expanding, rolling_upgrade.holds_meanwhile,
                                          rolling_upgrade.online_migrations, rolling_upgrade.checks,
                                          rolling_upgrade.FALSE_ALARMS)),
    availability=availability.services)

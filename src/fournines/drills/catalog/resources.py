"""What services need is short, slow, wrong or gone: packets, processor, memory, disks, settings, time."""

from __future__ import annotations

from fournines.cluster.timers.chains import ACTIVE_ACTIVE, API_FAILS
from fournines.drills.faults.kinds import (
    delay,
    expired_certificate,
    fill,
    lose,
    memory_alarm,
    misconfigure,
    no_memory,
    read_only,
    set_clock,
    starve,
)
from fournines.drills.model.drill import Drill, Target
from fournines.layers.api.services.glance import UNIT as GLANCE
from fournines.layers.api.services.keystone import UNIT as KEYSTONE
from fournines.layers.database.artifacts import DATADIR, MARIADB_UNIT
from fournines.layers.membership.arbitrator import NSS, QDEVICE_UNIT, QNETD_UNIT
from fournines.layers.messaging.artifacts import BROKER_UNIT
from fournines.layers.messaging.artifacts import DATADIR as BROKER_VOLUME

BROKER_DATA, GLANCE_DATA = "/var/lib/rabbitmq", "/var/lib/glance"
_WRONG_PASSWORD = "Environment=OS_DATABASE__CONNECTION=mysql+pymysql://keystone:wrong@{vip}/keystone"  # noqa: S105
_WRONG_COOKIE = "Environment=RABBITMQ_ERLANG_COOKIE=wrong"

DRILLS = (
    Drill("lose-packets-of-vip-holder",
          "every fifth packet between the machine that holds the service address and the others is lost",
          lose(Target.VIP_HOLDER, 20)),
    Drill("starve-database-writer", "the database that takes all writes gets a fiftieth of a processor",
          starve(Target.DATABASE_WRITER, MARIADB_UNIT, 2), layer="database"),
    Drill("no-memory-for-broker", "the broker that leads the publisher's queue may have 32 MB of memory",
          no_memory(Target.QUEUE_LEADER, BROKER_UNIT, 32), layer="messaging"),
    Drill("memory-alarm-of-broker",
          "the broker that leads the publisher's queue has more memory than it may, and holds everybody back",
          memory_alarm(Target.QUEUE_LEADER, BROKER_UNIT), layer="messaging", pattern=ACTIVE_ACTIVE,
          mended=True),
    Drill("read-only-disk-of-database-writer",
          "the database that takes all writes is restarted on a file system that has become read-only",
          read_only(Target.DATABASE_WRITER, MARIADB_UNIT, DATADIR), layer="database"),
    Drill("read-only-disk-of-broker",
          "the broker that leads the publisher's queue is restarted on a file system that is read-only",
          read_only(Target.QUEUE_LEADER, BROKER_UNIT, BROKER_DATA), layer="messaging"),
    Drill("read-only-disk-of-glance", "one Glance is restarted and cannot write its images any more",
          read_only(Target.API, GLANCE, GLANCE_DATA), layer="images", service="glance"),
    Drill("wrong-password-of-keystone", "one Keystone is restarted with a wrong password for its database",
          misconfigure(Target.API, KEYSTONE, _WRONG_PASSWORD), layer="api", chain=API_FAILS),
    Drill("wrong-cookie-of-broker",
          "the broker that leads the publisher's queue is restarted with a cookie that the others refuse",
          misconfigure(Target.QUEUE_LEADER, BROKER_UNIT, _WRONG_COOKIE), layer="messaging",
          pattern=ACTIVE_ACTIVE, chain="broker crash"),
    Drill("expired-certificate-of-qdevice",
          "the certificate by which one member proves to the arbitrator who it is has expired",
          expired_certificate(Target.ONE, QDEVICE_UNIT, NSS["member"]), layer="membership",
          service="qdevice"),
    Drill("expired-certificate-of-qnetd",
          "the certificate by which the arbitrator proves to the members who it is has expired",
          expired_certificate(Target.ARBITRATOR, QNETD_UNIT, NSS["arbitrator"]), layer="membership",
          service="qnetd"),
    Drill("delay-packets-of-vip-holder",
          "what the machine that holds the service address sends on management arrives 200 ms later",
          delay(Target.VIP_HOLDER, 200, "management")),
    Drill("full-disk-of-database-writer", "the disk of the database that takes all writes is full",
          fill(Target.DATABASE_WRITER, DATADIR), layer="database"),
    Drill("full-disk-of-broker", "the disk of the broker that leads the publisher's queue is full",
          fill(Target.QUEUE_LEADER, BROKER_VOLUME), layer="messaging"),
    Drill("full-disk-of-images", "the disk of one copy of the images is full", fill(Target.ONE, "{brick}"),
          layer="images"),
    Drill("clock-jumps-ahead", "the clock of a controller jumps two minutes ahead",
          set_clock(Target.ONE, 120)),
)

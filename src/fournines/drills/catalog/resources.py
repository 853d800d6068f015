"""Resource faults: packet loss and delay, CPU, memory, disks, wrong settings and wrong clocks."""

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
from fournines.layers.mariadb.artifacts import DATADIR, MARIADB_UNIT
from fournines.layers.openstack.services.glance import UNIT as GLANCE
from fournines.layers.openstack.services.keystone import UNIT as KEYSTONE
from fournines.layers.pacemaker.arbitrator import NSS, QDEVICE_UNIT, QNETD_UNIT
from fournines.layers.rabbitmq.artifacts import BROKER_UNIT
from fournines.layers.rabbitmq.artifacts import DATADIR as BROKER_VOLUME

BROKER_DATA, GLANCE_DATA = "/var/lib/rabbitmq", "/var/lib/glance"
_WRONG_PASSWORD = "Environment=OS_DATABASE__CONNECTION=mysql+pymysql://keystone:wrong@{vip}/keystone"  # noqa: S105
_WRONG_COOKIE = "Environment=RABBITMQ_ERLANG_COOKIE=wrong"

DRILLS = (
    Drill("lose-packets-of-vip-holder",
          "20% of the packets between the VIP holder and the other controllers are lost",
          lose(Target.VIP_HOLDER, 20)),
    Drill("starve-database-writer", "the database writer gets 2% of one CPU",
          starve(Target.DATABASE_WRITER, MARIADB_UNIT, 2), layer="database"),
    Drill("no-memory-for-broker", "the broker that leads the publisher's queue is limited to 32 MB",
          no_memory(Target.QUEUE_LEADER, BROKER_UNIT, 32), layer="messaging"),
    Drill("memory-alarm-of-broker",
          "the broker that leads the publisher's queue raises its memory alarm and blocks publishers",
          memory_alarm(Target.QUEUE_LEADER, BROKER_UNIT), layer="messaging", pattern=ACTIVE_ACTIVE,
          self_heals=True),
    Drill("read-only-disk-of-database-writer",
          "the database writer is restarted on a read-only file system",
          read_only(Target.DATABASE_WRITER, MARIADB_UNIT, DATADIR), layer="database"),
    Drill("read-only-disk-of-broker",
          "the broker that leads the publisher's queue is restarted on a read-only file system",
          read_only(Target.QUEUE_LEADER, BROKER_UNIT, BROKER_DATA), layer="messaging"),
    Drill("read-only-disk-of-glance", "one Glance is restarted with a read-only image store",
          read_only(Target.API, GLANCE, GLANCE_DATA), layer="images", service="glance"),
    Drill("wrong-password-of-keystone", "one Keystone is restarted with a wrong password for its database",
          misconfigure(Target.API, KEYSTONE, _WRONG_PASSWORD), layer="api", chain=API_FAILS),
    Drill("wrong-cookie-of-broker",
          "the broker that leads the publisher's queue is restarted with a cookie that the others refuse",
          misconfigure(Target.QUEUE_LEADER, BROKER_UNIT, _WRONG_COOKIE), layer="messaging",
          pattern=ACTIVE_ACTIVE, chain="broker crash"),
    Drill("expired-certificate-of-qdevice",
          "one member's client certificate for the arbitrator has expired",
          expired_certificate(Target.ONE, QDEVICE_UNIT, NSS["member"]), layer="membership",
          service="qdevice"),
    Drill("expired-certificate-of-qnetd",
          "the arbitrator's server certificate has expired",
          expired_certificate(Target.ARBITRATOR, QNETD_UNIT, NSS["arbitrator"]), layer="membership",
          service="qnetd"),
    Drill("delay-packets-of-vip-holder",
          "packets that the VIP holder sends on management are delayed by 200 ms",
          delay(Target.VIP_HOLDER, 200, "management")),
    Drill("full-disk-of-database-writer", "the database writer's disk is full",
          fill(Target.DATABASE_WRITER, DATADIR), layer="database"),
    Drill("full-disk-of-broker", "the disk of the broker that leads the publisher's queue is full",
          fill(Target.QUEUE_LEADER, BROKER_VOLUME), layer="messaging"),
    Drill("full-disk-of-images", "the disk of one GlusterFS brick is full", fill(Target.ONE, "{brick}"),
          layer="images"),
    Drill("clock-jumps-ahead", "the clock of a controller jumps two minutes ahead",
          set_clock(Target.ONE, 120)),
)

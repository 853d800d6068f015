"""Outages caused by configuration, from public issue trackers and the manuals' warnings.

The inputs are written for these tests; which rule finds which outage is model-labelled.

Before rules were written for them, 31 of the 93 were set aside: random.Random(53).sample(sorted(names), 31).
The rules of that time found 12 of the 31, and 13 with the rules written for the other 62. The draw was not
blind: the same author collected all of them. They have rules now, so a new measurement needs new outages.
"""

from . import corosync, drbd, galera, haproxy, keepalived, pacemaker, rabbitmq

OUTAGES = tuple(outage for system in (keepalived, haproxy, galera, rabbitmq, corosync, pacemaker, drbd)
                for outage in system.OUTAGES)

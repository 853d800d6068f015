"""DRBD. The manual is drbd.conf(5) of DRBD 9."""

from .outage import GITHUB, Outage

MANUAL = "drbd.conf(5)"
FENCING = "fencing resource-and-stonith;"
MESH = " connection-mesh { hosts ctl1 ctl2 ctl3; }\n"


def host(number, address="", name=""):
    name, address = name or f"ctl{number}", address or f"10.0.0.{number}"
    return f" on {name} {{ node-id {number}; address {address}:7788; }}\n"


TWO = host(1) + host(2)
THREE = TWO + host(3) + MESH


def resource(more="", hosts=TWO, net="", fencing=FENCING):
    return {"drbd": "resource r {\n device minor 0;\n disk /dev/sdb;\n meta-disk internal;\n"
                    f" net {{ protocol C; {fencing} {net} }}\n"
                    ' handlers { fence-peer "/usr/lib/drbd/crm-fence-peer.9.sh";\n'
                    f'  unfence-peer "/usr/lib/drbd/crm-unfence-peer.9.sh"; }}\n{more}{hosts}}}\n'}


OUTAGES = (
    Outage("split-brain-discards", "DRB005", "A split brain is resolved by discarding writes",
           f"{GITHUB}/LINBIT/drbd/issues/37",
           resource(net="after-sb-0pri <<discard-least-changes||disconnect>>;")),
    Outage("no-fencing-no-quorum", "DRB002", "The old primary returns to a split brain",
           f"{GITHUB}/hwameistor/hwameistor/issues/332", resource(fencing=f"<<||{FENCING}>>")),
    Outage("one-address-twice", "DRB104", "Both hosts have one address, and drbdadm refuses the resource",
           f"{GITHUB}/LINBIT/drbd/issues/81", resource(hosts=host(1) + host(2, "10.0.0.<<1||2>>"))),
    Outage("host-is-not-uname", "DRB009", "The resource is not defined for this host",
           f"{GITHUB}/hwameistor/local-storage/issues/117",
           {**resource(hosts=host(1) + host(2, name="<<storage2||ctl2>>")), "crm": "node ctl1\nnode ctl2\n"}),
    Outage("majority-of-two", "DRB107", "The loss of either node freezes the other",
           f"{GITHUB}/home-operations/miroir/pull/74",
           resource(" options { quorum majority; }\n", f"{TWO}<<||{host(3)}{MESH}>>")),
    Outage("quorum-of-a-minority", "DRB101", "Both sides of a partition have quorum", f"{MANUAL}, quorum",
           resource(" options { quorum <<1||2>>; }\n", THREE)),
    Outage("redundancy-needs-every-disk", "DRB108", "One failed disk stops all writes",
           f"{MANUAL}, quorum-minimum-redundancy",
           resource(" options { quorum majority; quorum-minimum-redundancy <<3||2>>; }\n", THREE)),
    Outage("no-data-policy-overrides", "DRB102", "An isolated primary hangs where it was meant to fail",
           f"{MANUAL}, on-no-quorum",
           resource(" options { quorum majority; on-no-quorum io-error;\n"
                    "  on-no-data-accessible <<suspend-io||io-error>>; }\n", THREE)),
    Outage("disk-timeout", "DRB105", "An aborted request completes later and corrupts memory",
           f"{MANUAL}, disk-timeout", resource(" disk { disk-timeout <<100||0>>; }\n")),
    Outage("no-write-ordering", "DRB106", "Dependent writes are reordered", f"{MANUAL}, disk-drain",
           resource(" disk { disk-flushes no; <<disk-drain no; ||>>}\n")),
    Outage("two-primaries-under-xfs", "DRB004", "Two nodes mount a local file system",
           f"{MANUAL}, allow-two-primaries",
           {**resource(net="<<allow-two-primaries yes;||>>"),
            "crm": "primitive disk Filesystem params device=/dev/drbd0 directory=/srv fstype=xfs\n"}),
    Outage("nodes-not-all-connected", "DRB103",
           "Two secondaries have no connection: after a failover one is cut off",
           f"{MANUAL}, description",
           resource(hosts=TWO + host(3) + " connection { host ctl1; host ctl2; }\n"
                    " connection { host ctl1; host ctl3; }\n<<|| connection { host ctl2; host ctl3; }\n>>")),
)

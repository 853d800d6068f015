"""Names of the groups that need a quorum. ``observe/node_sampler.py`` runs standalone and has a copy."""

DATABASE, BROKERS, COROSYNC = "database", "brokers", "corosync"

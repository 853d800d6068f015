"""What a drill reads from the cluster and the lab host: roles, samples, logs and leftovers."""

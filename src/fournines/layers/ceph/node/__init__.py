"""Scripts that the ceph layer installs on nodes."""

"""Scripts that the OVN layer installs on nodes."""

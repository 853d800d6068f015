"""Scripts that the swift layer installs on nodes."""

"""Scripts that the compute layer installs on nodes."""

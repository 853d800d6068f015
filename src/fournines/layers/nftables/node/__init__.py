"""Scripts that the firewall layer installs on nodes."""

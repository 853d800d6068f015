"""The script that this layer installs on nodes."""

"""What changing a key of the cluster file does to a running cloud."""

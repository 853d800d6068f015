"""Back up and restore a cluster."""

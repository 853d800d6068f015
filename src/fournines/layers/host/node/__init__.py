"""Scripts that run on the nodes."""

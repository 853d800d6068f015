"""Access to nodes: one byte pipe to ``python3`` on each, carrying batches of requests."""

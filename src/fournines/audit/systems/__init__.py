"""Models of the audited systems. Each module has pure functions from a ``Cloud`` to one system's parts."""

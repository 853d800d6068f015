"""Install a release from its lock: the workstation fetches what it pins, and each node unpacks its own."""

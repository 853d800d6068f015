"""Install a release from its lock: the workstation fetches the wheels, and each node unpacks its own."""

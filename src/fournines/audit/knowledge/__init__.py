"""Data taken from the programs themselves: resource agents' meta-data and OpenStack's options."""

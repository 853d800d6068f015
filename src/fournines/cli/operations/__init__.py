"""The commands that run a named operation. ``run`` has what they share."""

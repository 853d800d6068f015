"""What the commands and ``fournines.api`` do. ``operation`` and ``running`` serve the named ones."""

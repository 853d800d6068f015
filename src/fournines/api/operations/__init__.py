"""Named operations on a running cluster. ``operation`` defines them, and ``running`` runs them."""

"""The groups of settings inside the API layer's."""

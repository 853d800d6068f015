"""Scripts that run on a controller."""

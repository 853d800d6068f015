"""Scripts that run on the controllers."""

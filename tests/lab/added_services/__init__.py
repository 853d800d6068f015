"""Optional services are added to the running cloud example."""

"""TLS: the settings, the cluster's own CA, and the operator's certificate files."""

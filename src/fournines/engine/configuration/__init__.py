"""Keeps a configuration that an OpenStack service refuses from stopping that service."""

"""Drills on any OpenStack cloud, with only a tenant's credentials."""

"""Prepares a drill on any OpenStack cloud: credentials, services, quotas and the plan."""

"""Runs a tenant's jobs in the client process, and deletes what they leave."""

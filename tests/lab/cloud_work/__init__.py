"""Tenants' work on examples/cloud.yaml, through failures and planned work."""

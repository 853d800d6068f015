"""Tenants' work in progress: see it, let it finish before a stop, and settle it after a loss.

The services describe that work in ``services/work``.
"""

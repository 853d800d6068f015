"""Fetch the newest scheduled backup."""

from fournines.operations.backup.fetching import fetch_backup

__all__ = ["fetch_backup"]

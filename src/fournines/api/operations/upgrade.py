"""Upgrade packages, Ceph or the release."""

from fournines.operations.upgrading.upgrade import upgrade

__all__ = ["upgrade"]

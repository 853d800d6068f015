"""Rotate passwords, keys and certificates."""

from fournines.operations.rotate.rotation import (
    renew_certificates,
    rotate_corosync_key,
    rotate_fernet_keys,
    rotate_passwords,
)

__all__ = ["renew_certificates", "rotate_corosync_key", "rotate_fernet_keys", "rotate_passwords"]

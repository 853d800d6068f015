"""Change the administrator's password."""

from fournines.operations.rotate.administrator import rotate_admin_password

__all__ = ["rotate_admin_password"]

"""Install a renewed public certificate."""

from fournines.operations.rotate.public_certificate import install_public_certificate

__all__ = ["install_public_certificate"]

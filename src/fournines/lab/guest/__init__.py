"""A small guest image for instances in the lab, built from Debian packages."""

from fournines.lab.guest.image import MIN_RAM_MB, USER, ensure_guest_image

__all__ = ["MIN_RAM_MB", "USER", "ensure_guest_image"]

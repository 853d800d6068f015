"""Fournines builds, operates, tests and audits a highly available OpenStack cloud from one file."""

from fournines import _alias_finder

__version__ = "0.2.0"

_alias_finder.install()

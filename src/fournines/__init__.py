"""Fournines builds, operates, tests and audits a highly available OpenStack cloud from one file."""

__version__ = "0.2.0"

"""Upgrades of packages, of the OpenStack release and of Ceph."""

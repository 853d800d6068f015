"""Translate the inventory of kolla-ansible or OpenStack-Ansible into a cluster file.

``kolla`` and ``osa`` read their tool's files into a ``Deployment``. ``translate`` turns that into settings
with comments, and ``writer`` into text.
"""

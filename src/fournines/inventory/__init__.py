"""Translate the configuration of kolla-ansible, Kayobe, OSISM or OpenStack-Ansible into a cluster file.

``layouts`` selects the reader, which fills a ``Deployment``. ``translate`` turns that into settings with
comments, and ``writer`` into text. ``inputs`` records every file and variable, and lists those that are left.

ansible-core's loader is not used: it runs a site's inventory scripts and plugins, and does not report the
lines of INI variables.
"""

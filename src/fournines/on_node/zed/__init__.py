"""Wrappers and hooks for the internals of Glance, Keystone and RabbitMQ. ``distros.Patch`` selects them."""

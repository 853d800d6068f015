"""Rotations of passwords, keys and certificates."""

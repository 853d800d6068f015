"""Backup and restore: the archive, the streams to and from nodes, and the two operations."""

"""Builds the node image, and the root file system of each node from it."""

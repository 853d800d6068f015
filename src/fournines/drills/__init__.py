"""Drills: faults that are injected on purpose while real clients measure the cluster."""

"""Runs a drill or a series of drills: preflight, injection, recovery and evaluation."""

"""Runs Tempest, the OpenStack integration test suite, against a lab."""

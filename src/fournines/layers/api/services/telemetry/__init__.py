"""Telemetry: Ceilometer measures, Gnocchi stores, and Aodh raises alarms."""

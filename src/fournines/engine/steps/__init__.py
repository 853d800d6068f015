"""Turns files, packages and services into ordered steps, and decides where each must run. No I/O."""

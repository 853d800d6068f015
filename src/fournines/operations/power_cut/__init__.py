"""Shut the whole cluster down for a power cut, and start it again.

The nodes keep all state, so either may be repeated, or be run from another machine.
"""

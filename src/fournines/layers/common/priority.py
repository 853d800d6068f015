"""The CPU priority of the engines on a node."""

ENGINE_NICE = -10
"""For those that other nodes wait for. OpenStack's daemons keep 0, so that their start, which can fill every
core, delays no commit, heartbeat or write. Weights of control groups would override every unit's niceness."""

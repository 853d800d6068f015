"""Run drills on a cluster of ours or on any cloud, and write their reports."""

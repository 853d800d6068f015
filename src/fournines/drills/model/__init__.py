"""The values that all parts of a drill share: drills, faults, schedules, operations and verdicts."""

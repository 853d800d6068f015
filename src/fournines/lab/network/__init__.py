"""The lab's network namespace, its bridges, and connections into it."""

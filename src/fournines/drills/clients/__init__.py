"""The client process that sends requests during a drill, and the history that it records."""

"""The clients of a drill, with one file for each client path."""

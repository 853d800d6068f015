"""Pure functions from recorded data to verdicts. Each has a test with the error that it must find."""

"""Turns the evidence of a run into verdicts and a result. No I/O."""

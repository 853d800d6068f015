"""Drill results for the terminal, and as HTML and JUnit XML."""

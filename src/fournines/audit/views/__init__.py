"""Audit results for the terminal, and as JUnit XML, SARIF and SVG."""

"""Designate, and the name servers that publish its zones."""

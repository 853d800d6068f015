"""Modules that the node scripts of several layers import. ``shipped_library.py`` installs them."""

"""For Zed on Debian 12 alone. This is not a layer: api and messaging install its files."""

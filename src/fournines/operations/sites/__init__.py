"""Change which of a cloud's two sites is the primary."""

"""Plans, apply progress, status and lab machines for the terminal."""

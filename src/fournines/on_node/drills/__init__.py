"""What drills run on nodes."""

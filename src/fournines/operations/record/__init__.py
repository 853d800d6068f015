"""What the controllers keep for their operators: the lock, and the files that were applied last."""

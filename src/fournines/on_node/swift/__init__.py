"""What ``layers/swift`` runs on nodes."""

"""What ``layers/drbd`` runs on nodes."""

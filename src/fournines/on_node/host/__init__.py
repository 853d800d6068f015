"""What ``layers/host`` runs on nodes."""

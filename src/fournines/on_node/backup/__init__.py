"""What ``layers/backup`` runs on nodes."""

"""What ``layers/san`` runs on nodes."""

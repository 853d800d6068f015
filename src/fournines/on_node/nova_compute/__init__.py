"""What ``layers/nova_compute`` runs on nodes."""

"""What ``layers/ovn`` runs on nodes."""

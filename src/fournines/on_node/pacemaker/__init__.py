"""What ``layers/pacemaker`` runs on nodes."""

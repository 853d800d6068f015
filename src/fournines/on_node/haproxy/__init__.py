"""What ``layers/haproxy`` runs on nodes."""

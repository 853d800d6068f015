"""What ``layers/mariadb`` runs on nodes."""

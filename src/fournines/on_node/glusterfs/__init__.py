"""What ``layers/glusterfs`` runs on nodes."""

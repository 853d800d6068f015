"""What ``layers/ceph`` runs on nodes."""

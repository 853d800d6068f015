"""What ``layers/etcd`` runs on nodes."""

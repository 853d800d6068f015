"""What ``layers/nftables`` runs on nodes."""

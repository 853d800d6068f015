"""What ``layers/memcached`` runs on nodes."""

"""What ``layers/openstack`` runs on nodes."""

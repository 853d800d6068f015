"""What ``layers/pacemaker_remote`` runs on nodes."""

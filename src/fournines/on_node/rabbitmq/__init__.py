"""What ``layers/rabbitmq`` runs on nodes."""

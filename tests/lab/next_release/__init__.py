"""The cloud example on OpenStack 2026.2."""

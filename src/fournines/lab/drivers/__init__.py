"""Lab machines: systemd-nspawn containers and User-Mode Linux guests."""

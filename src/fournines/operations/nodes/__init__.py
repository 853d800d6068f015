"""Operations on nodes: drain, resume, reboot, replace and remove."""

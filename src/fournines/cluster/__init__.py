"""The desired cluster: the cluster file as frozen values, its timers and its secrets."""

"""The keys ``config`` and ``policies``: the operator's options and policy rules for OpenStack services."""

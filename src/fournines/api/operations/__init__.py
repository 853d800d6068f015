"""The operations for ``fournines.api.operate`` and ``preview``. Their code is in ``fournines.operations``."""

"""Replace the cluster's CA."""

from fournines.operations.rotate.certificates import replace_ca

__all__ = ["replace_ca"]

"""Replace and remove nodes."""

from fournines.operations.nodes.members import remove_nodes, replace_nodes

__all__ = ["remove_nodes", "replace_nodes"]

"""What several layers share. Layers never import each other."""

"""What the programs of several layers share."""

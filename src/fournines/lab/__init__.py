"""The lab: a cluster's nodes as containers or User-Mode Linux machines on one host."""

"""Search the nodes' journals, collect a support bundle, and turn debug logging on."""

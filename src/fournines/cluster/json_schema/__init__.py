"""Turn the models of a cluster file into the JSON Schema that editors and messages use."""

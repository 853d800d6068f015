"""Golden files of the rendered examples, so that every change of output shows in a diff."""

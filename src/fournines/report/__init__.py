"""Views of a cluster and of its availability. The audit and the drills have their own."""

"""The niceness of a node's services. OpenStack's daemons have 0, and 10 while they start.

Weights of control groups are not used, because they would override every unit's niceness.
"""

CHECK_NICE = -10
"""HAProxy, and the checks whose silence moves a role."""
ENGINE_NICE = -5
"""The engines that other nodes wait for. With more priority, they starve the APIs of a busy node."""

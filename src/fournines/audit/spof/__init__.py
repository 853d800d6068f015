"""Single and double points of failure, from a cluster file. Pure.

    model     the components that can fail, and the services that depend on them
    state     the impact of a set of failures on each service, with partitions, quorum and fencing
    cuts      the minimal sets of failures for each service and impact
    remedy    the cheapest change that removes a single point of failure, confirmed by a new analysis
    analysis  all of it as one result
"""

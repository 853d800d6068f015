"""Expected downtime a year per service, from drills, cut sets and failure rates. Pure.

    rates         failure and repair rates: the defaults, and the cluster file's own
    arithmetic    probabilities and frequencies of cut sets
    measurements  what recorded runs say about the gap of each failure
    failovers     the single failures that a service survives with a gap
    estimate      the sum for each service
    view          the estimate in the terminal
"""

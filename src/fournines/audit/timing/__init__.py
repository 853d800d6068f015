"""Recovery times from audited timers: one chain for each failure and client path.

Pure. The formulas are those of ``cluster.timers``.

    chain               the model: settings, stages and chains
    balancer, galera, keepalived, kernel, pacemaker, rabbitmq       the chains of each system
    fencing, sequence   Pacemaker's fencing, and its start order
    analysis            all chains of a cloud
"""

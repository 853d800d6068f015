"""The audit: evaluates nodes' configuration files against rules, and changes nothing.

    collect, live   read local paths or running nodes into a Cloud; the only modules with I/O
    formats         the parser for each path
    cloud           nodes, their files, and the parsed documents with line numbers
    systems         models of HAProxy, Galera, Pacemaker and the other audited systems
    dependencies    one table of peers, identities and waits, and its general checks
    rules           one function per rule, registered by ``rule``
    evaluate        runs the rules, and marks accepted findings
    change, fixing  suggested edits, and the diffs of those that a second audit confirms
    timing          how long each failure lasts with the configured timers
    spof            single and double points of failure in a cluster file
"""

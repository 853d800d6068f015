# Two nodes and an arbitrator: a third machine that runs no services and gives its vote to one side of a
# partition. One node can then keep or gain quorum without the other, which is still fenced.
# Try it on this host:  fournines lab up examples/two-node-arbitrator.yaml
cluster: arbitrated
release: 2026.2                  # on Debian 13

recovery:
  recover_within: 15s            # detection, vote, fencing and a start elsewhere; see: fournines render --explain

networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # Corosync's second link

vips:
  internal: 192.168.42.101

nodes:
  - {name: node1, management: 192.168.42.81, replication: 10.0.42.101, rack: r1, power: pdu-a}
  - {name: node2, management: 192.168.42.82, replication: 10.0.42.102, rack: r2, power: pdu-b}
  - {name: arbiter, management: 192.168.42.83, arbitrator: true, rack: r3, power: pdu-c}    # small; another room is best

layers:
  host: {}
  firewall: false               # lab
  membership:
    fencing: lab                 # on real hosts, list the BMCs: docs/layers/membership.md
    # arbitrator: 192.0.2.10     # instead of a node: an existing corosync-qnetd

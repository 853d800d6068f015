# The guide's own two nodes, with its names and addresses: MySQL and RabbitMQ on DRBD, each with its address on
# one node at a time, and fenced. Try it on this machine:  fournines lab up examples/guide-two-node.yaml
# Two nodes cannot tell a lost partner from a lost network: one of them is powered off, and comes back.
cluster: guide
release: zed

recovery:
  recover_within: 30s

networks:
  # The router of that network: of two nodes the one that does not reach it knows that its own cable is lost.
  management:  {cidr: 192.168.42.0/24, switch: sw-a, gateway: 192.168.42.1}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # DRBD, and the second link of the heartbeats

vips:
  mysql:    192.168.42.101
  rabbitmq: 192.168.42.100       # the guide's resource; the 192.168.42.102 of its services is nobody's

nodes:
  - {name: node1, management: 192.168.42.82, replication: 10.0.42.100}
  - {name: node2, management: 192.168.42.87, replication: 10.0.42.254}

layers:
  host: {}
  membership: {fencing: lab}     # on your machines name their BMCs: docs/layers/membership.md
  storage:
    resources:
      - {name: mysql,    minor: 0, port: 7700, disk: /dev/data/mysql,    mount: /var/lib/mysql}
      - {name: rabbitmq, minor: 1, port: 7701, disk: /dev/data/rabbitmq, mount: /var/lib/rabbitmq/mnesia}
  database:  {pattern: active-passive, vip: mysql, buffer_pool_mib: 128}
  messaging: {pattern: active-passive, vip: rabbitmq, disk_reserve_mb: 100}

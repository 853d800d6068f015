# Three nodes that all reach the disks of a storage array: MySQL and RabbitMQ on one of them each, with address and
# disk, and fenced before another takes over. Nothing is mirrored by the nodes, and no two of them write at once.
# Try it on this machine:  fournines lab up examples/three-node-shared-disk.yaml
# The array has to be without a single point of failure itself, and so has the way to it (multipath).
cluster: shared-disk
release: zed

recovery:
  recover_within: 20s

networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # the second link of the heartbeats

vips:
  mysql:    192.168.42.101
  rabbitmq: 192.168.42.102

nodes:
  - {name: node1, management: 192.168.42.81, replication: 10.0.42.81, rack: r1, power: pdu-a}
  - {name: node2, management: 192.168.42.82, replication: 10.0.42.82, rack: r2, power: pdu-b}
  - {name: node3, management: 192.168.42.83, replication: 10.0.42.83, rack: r3, power: pdu-c}

layers:
  host: {}
  membership: {fencing: lab}     # on your machines name their BMCs: docs/layers/membership.md
  san:
    volumes:                     # on your machines name the disks by what follows them: /dev/disk/by-id/wwn-...
      - {name: mysql,    disk: /dev/san/mysql,    mount: /var/lib/mysql}
      - {name: rabbitmq, disk: /dev/san/rabbitmq, mount: /var/lib/rabbitmq/mnesia}
  database:  {pattern: active-passive, vip: mysql, buffer_pool_mib: 128}
  messaging: {pattern: active-passive, vip: rabbitmq, disk_reserve_mb: 100}

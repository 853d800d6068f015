# Three nodes attached to a storage array. MySQL and RabbitMQ each run on one node, with a VIP and a shared
# disk. A node is fenced before another takes over, so a disk never has two writers. Nothing is replicated.
# Try it on this host:  fournines lab up examples/three-node-shared-disk.yaml
# The array and the paths to it (multipath) must have no single point of failure.
cluster: shared-disk
release: 2026.2                  # on Debian 13

recovery:
  recover_within: 20s

networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # Corosync's second link

vips:
  mysql:    192.168.42.101
  rabbitmq: 192.168.42.102

nodes:
  - {name: node1, management: 192.168.42.81, replication: 10.0.42.81, rack: r1, power: pdu-a}
  - {name: node2, management: 192.168.42.82, replication: 10.0.42.82, rack: r2, power: pdu-b}
  - {name: node3, management: 192.168.42.83, replication: 10.0.42.83, rack: r3, power: pdu-c}

layers:
  host: {}
  backup: false                 # lab; real hosts write backup: {directory: /mnt/backups}
  firewall: {backend_clients: [192.168.42.254]}   # lab: the drills' SQL and AMQP clients
  membership: {fencing: lab}     # on real hosts, list the BMCs: docs/layers/membership.md
  san:
    volumes:                     # on real hosts, use stable names: /dev/disk/by-id/wwn-...
      - {name: mysql,    disk: /dev/san/mysql,    mount: /var/lib/mysql}
      - {name: rabbitmq, disk: /dev/san/rabbitmq, mount: /var/lib/rabbitmq/mnesia}
  database:  {pattern: active-passive, vip: mysql, buffer_pool_mib: 128}
  messaging: {pattern: active-passive, vip: rabbitmq, disk_reserve_mb: 100}

# The two nodes of the OpenStack HA Guide, with its names and addresses: MySQL and RabbitMQ on DRBD, each with
# a VIP, and fencing. Try it on this host:  fournines lab up examples/guide-two-node.yaml
# Two nodes cannot tell a failed peer from a failed network, so in a partition one is fenced and reboots.
cluster: guide
release: 2026.2                  # on Debian 13

recovery:
  recover_within: 30s

networks:
  # A node that cannot reach the gateway knows that its own link is down.
  management:  {cidr: 192.168.42.0/24, switch: sw-a, gateway: 192.168.42.1}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # DRBD, and Corosync's second link

vips:
  mysql:    192.168.42.101
  rabbitmq: 192.168.42.100       # as in the HA Guide's resource; its services name .102, which no node has

nodes:
  - {name: node1, management: 192.168.42.82, replication: 10.0.42.100}
  - {name: node2, management: 192.168.42.87, replication: 10.0.42.254}

layers:
  host: {}
  backup: false                 # lab; real hosts write backup: {directory: /mnt/backups}
  firewall: false               # lab
  membership: {fencing: lab}     # on real hosts, list the BMCs: docs/layers/membership.md
  storage:
    resources:
      - {name: mysql,    minor: 0, port: 7700, disk: /dev/data/mysql,    mount: /var/lib/mysql}
      - {name: rabbitmq, minor: 1, port: 7701, disk: /dev/data/rabbitmq, mount: /var/lib/rabbitmq/mnesia}
  database:  {pattern: active-passive, vip: mysql, buffer_pool_mib: 128}
  messaging: {pattern: active-passive, vip: rabbitmq, disk_reserve_mb: 100}

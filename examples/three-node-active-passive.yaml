# Three nodes where Pacemaker runs the singleton services, and fences a node through its BMC before moving
# them. The database, broker and cache run on all nodes and need no shared disk. The APIs move together with
# their VIP. Try it on this host:
#   fournines lab up examples/three-node-active-passive.yaml
cluster: active-passive
release: 2026.2                  # on Debian 13

recovery:
  recover_within: 20s            # detection, fencing and a start elsewhere; see: fournines render --explain

networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # Galera, and Corosync's second link

vips:
  internal: 192.168.42.101       # Keepalived and HAProxy, for the database and the broker
  api:      192.168.42.103       # Pacemaker, for the APIs

tls: false                       # TLS needs active-active APIs

nodes:
  - {name: node1, management: 192.168.42.81, replication: 10.0.42.101, rack: r1, power: pdu-a}
  - {name: node2, management: 192.168.42.82, replication: 10.0.42.102, rack: r2, power: pdu-b}
  - {name: node3, management: 192.168.42.83, replication: 10.0.42.103, rack: r3, power: pdu-c}

layers:
  host: {}
  backup: false                 # lab; real hosts write backup: {directory: /mnt/backups}
  firewall: {backend_clients: [192.168.42.254]}   # lab: the drills' SQL and AMQP clients
  database: {buffer_pool_mib: 128}
  messaging: {disk_reserve_mb: 100}
  cache: {}
  images: {}
  loadbalancer: {}
  api:
    pattern: active-passive
    quotas: false                # lab
    scratch: false               # lab
    services: [keystone, glance, cinder]
  membership:
    fencing: lab                 # on real hosts, list the BMCs: docs/layers/membership.md

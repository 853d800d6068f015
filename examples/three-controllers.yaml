# Three controllers, active/active: the smallest cluster that survives the loss of any one machine.
# `fournines lab up` builds exactly this on one host; with `reach:` entries the same file serves real hosts.
cluster: demo
release: 2025.1                 # on Debian 13
recovery:                       # every timer is derived from it (fournines render --explain)
  recover_within: 5s            # longest client-visible gap after any single failure
  lose_acknowledged_writes: never
networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}
vips:
  internal: 192.168.42.101
tls: {}                         # encrypt traffic, with certificates from a generated CA
nodes:
  - {name: ctl1, management: 192.168.42.11, replication: 10.0.42.11, rack: r1, power: pdu-a}
  - {name: ctl2, management: 192.168.42.12, replication: 10.0.42.12, rack: r2, power: pdu-b}
  - {name: ctl3, management: 192.168.42.13, replication: 10.0.42.13, rack: r3, power: pdu-c}
layers:
  host: {}
  firewall: {backend_clients: [192.168.42.254]}   # lab: the drills' SQL and AMQP clients
  database:     {pattern: active-active}
  messaging:    {pattern: active-active}
  cache:        {}
  loadbalancer: {}
  images:       {}              # a replicated directory, so every node has every uploaded image
  api:          {services: [keystone, glance]}

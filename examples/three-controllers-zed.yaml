# three-controllers.yaml on Debian 12 with OpenStack Zed, which supports fewer services.
cluster: demo
release: zed
recovery:                       # every timer is derived from it (fournines render --explain)
  recover_within: 5s            # longest client-visible gap after any single failure
  lose_acknowledged_writes: never
networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}
vips:
  internal: 192.168.42.101
tls: {}                         # on Zed, for the API endpoints only
nodes:
  - {name: ctl1, management: 192.168.42.11, replication: 10.0.42.11, rack: r1, power: pdu-a}
  - {name: ctl2, management: 192.168.42.12, replication: 10.0.42.12, rack: r2, power: pdu-b}
  - {name: ctl3, management: 192.168.42.13, replication: 10.0.42.13, rack: r3, power: pdu-c}
layers:
  host: {}
  backup: false                 # lab; real hosts write backup: {directory: /mnt/backups}
  firewall: {backend_clients: [192.168.42.254]}   # lab: the drills' SQL and AMQP clients
  database:     {pattern: active-active}
  messaging:    {pattern: active-active}
  cache:        {}
  loadbalancer: {}
  images:       {}              # a replicated directory, so every node has every uploaded image
  api:          {services: [keystone, glance], quotas: false, scratch: false}

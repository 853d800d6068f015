# The optional services that store what tenants send, and need no computes.
cluster: quotatest
release: 2026.2
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.42.0/24}
vips: {internal: 192.168.42.101}
tls: {}
accept_risks: [open-swift]
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.42.11, rack: r1}
  - {name: ctl2, roles: [controller, storage], management: 192.168.42.12, rack: r2}
  - {name: ctl3, roles: [controller, storage], management: 192.168.42.13, rack: r3}
layers:
  host: {}
  firewall: false
  backup: false
  database: {}
  messaging: {}
  cache: {}
  etcd: {}
  loadbalancer: {}
  swift: {plain_directory: true, part_power: 6}
  api:
    services: [keystone, swift, horizon, barbican, designate]
    name_servers: [ns1.example.org]
    workers: 1
    quotas: {records: 3}

# The site that the how-to pages speak of.
cluster: site
release: 2026.2
recovery: {recover_within: 30s}
networks:
  management: {cidr: 10.10.0.0/24}
  external: {cidr: 203.0.113.0/24, gateway: 203.0.113.1, interface: eno2}
vips:
  internal: 10.10.0.10
  public: {address: 10.10.0.9, fqdn: cloud.example.org}
tls: {}
nodes:
  - {name: ctl1, roles: [controller, storage, gateway], management: 10.10.0.11}
  - {name: ctl2, roles: [controller, storage, gateway], management: 10.10.0.12}
  - {name: ctl3, roles: [controller, storage, gateway], management: 10.10.0.13}
  - {name: cmp1, roles: [compute], management: 10.10.0.21}
  - {name: osd7, roles: [storage], management: 10.10.0.31}
layers:
  host: {}
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph: {devices: [/dev/sdb]}
  ovn: {floating_range: 203.0.113.20-203.0.113.250}
  api: {services: [keystone, glance, placement, nova, neutron, cinder, horizon]}
  compute: {}

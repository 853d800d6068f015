# Controllers that share their subnets, and computes in three racks that each have subnets of their own.
# The hosts' network configuration has the routes between the subnets of each network.
cluster: racks
release: 2026.2
recovery:
  recover_within: 30s
networks:
  management:
    cidr: 10.10.0.0/24          # controllers and the internal VIP
    routed: [10.10.4.0/24, 10.10.5.0/24, 10.10.6.0/24]
  tunnel:
    cidr: 10.20.0.0/24
    routed: [10.20.4.0/24, 10.20.5.0/24, 10.20.6.0/24]
  public:   {cidr: 198.51.100.0/24}
  external: {cidr: 203.0.113.0/24, gateway: 203.0.113.1, interface: eno3}   # only on the gateways
vips:
  internal: 10.10.0.10
  public: {address: 198.51.100.10, fqdn: cloud.example.org}
tls: {}                         # certificates from a CA that Fournines generates
nodes:
  - {name: ctl1, roles: [controller, storage, gateway], rack: r1,
     management: 10.10.0.11, tunnel: 10.20.0.11, public: 198.51.100.11}
  - {name: ctl2, roles: [controller, storage, gateway], rack: r2,
     management: 10.10.0.12, tunnel: 10.20.0.12, public: 198.51.100.12}
  - {name: ctl3, roles: [controller, storage, gateway], rack: r3,
     management: 10.10.0.13, tunnel: 10.20.0.13, public: 198.51.100.13}
  - {name: cmp41, roles: [compute], rack: r4, management: 10.10.4.11, tunnel: 10.20.4.11}
  - {name: cmp42, roles: [compute], rack: r4, management: 10.10.4.12, tunnel: 10.20.4.12}
  - {name: cmp51, roles: [compute], rack: r5, management: 10.10.5.11, tunnel: 10.20.5.11}
  - {name: cmp52, roles: [compute], rack: r5, management: 10.10.5.12, tunnel: 10.20.5.12}
  - {name: cmp61, roles: [compute], rack: r6, management: 10.10.6.11, tunnel: 10.20.6.11}
  - {name: cmp62, roles: [compute], rack: r6, management: 10.10.6.12, tunnel: 10.20.6.12}
layers:
  host:
    proxy: http://proxy.example.org:3128
  firewall: {}
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph:
    devices: [/dev/sdb, /dev/sdc]
  ovn:
    floating_range: 203.0.113.20-203.0.113.250
    tunnel_network: tunnel
  api:
    services: [keystone, glance, placement, nova, neutron, cinder]
    standard_flavors: true
    quotas: {}
    keep_deleted_days: 90       # then the rows of deleted servers and volumes are purged
    scratch: {}
    volume_backups: {}          # into the pool backups
  compute: {}

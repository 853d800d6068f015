# A site of 15 hosts with bonds and VLANs, its own certificate, an existing Ceph cluster and a package mirror.
# Put these files beside this one, and keep the keys out of version control:
#   certs/cloud.pem   the certificate for cloud.example.org, followed by its chain
#   certs/cloud.key   its private key
#   certs/root.pem    the root of its chain; with a public CA, remove ca below instead
#   ceph/             ceph.conf, and ceph.client.USER.keyring for the users glance, cinder, cinder-backup and nova
#   policy/nova.yaml  the policy rules of Nova that differ from its defaults
cluster: production
release: 2026.2
recovery:
  recover_within: 30s
networks:                       # the hosts' own network configuration creates the bonds and VLANs
  management: {cidr: 10.10.0.0/24, interface: bond0.10}
  tunnel:     {cidr: 10.20.0.0/24, interface: bond0.20}
  public:     {cidr: 198.51.100.0/24, interface: bond0.30}
  external:   {cidr: 203.0.113.0/24, gateway: 203.0.113.1, interface: bond0.40}
vips:
  internal: {address: 10.10.0.10, fqdn: api.dc1.example.org}
  public:   {address: 198.51.100.10, fqdn: cloud.example.org}
tls:
  public: {certificate: certs/cloud.pem, key: certs/cloud.key, ca: certs/root.pem}
nodes:
  - {name: ctl1.dc1.example.org, roles: [controller, gateway], rack: r1,
     management: 10.10.0.11, tunnel: 10.20.0.11, public: 198.51.100.11}
  - {name: ctl2.dc1.example.org, roles: [controller, gateway], rack: r2,
     management: 10.10.0.12, tunnel: 10.20.0.12, public: 198.51.100.12}
  - {name: ctl3.dc1.example.org, roles: [controller, gateway], rack: r3,
     management: 10.10.0.13, tunnel: 10.20.0.13, public: 198.51.100.13}
  - {name: cmp01.dc1.example.org, roles: [compute], rack: r1, management: 10.10.0.101, tunnel: 10.20.0.101}
  - {name: cmp02.dc1.example.org, roles: [compute], rack: r2, management: 10.10.0.102, tunnel: 10.20.0.102}
  - {name: cmp03.dc1.example.org, roles: [compute], rack: r3, management: 10.10.0.103, tunnel: 10.20.0.103}
  - {name: cmp04.dc1.example.org, roles: [compute], rack: r1, management: 10.10.0.104, tunnel: 10.20.0.104}
  - {name: cmp05.dc1.example.org, roles: [compute], rack: r2, management: 10.10.0.105, tunnel: 10.20.0.105}
  - {name: cmp06.dc1.example.org, roles: [compute], rack: r3, management: 10.10.0.106, tunnel: 10.20.0.106}
  - {name: cmp07.dc1.example.org, roles: [compute], rack: r1, management: 10.10.0.107, tunnel: 10.20.0.107}
  - {name: cmp08.dc1.example.org, roles: [compute], rack: r2, management: 10.10.0.108, tunnel: 10.20.0.108}
  - {name: cmp09.dc1.example.org, roles: [compute], rack: r3, management: 10.10.0.109, tunnel: 10.20.0.109}
  - {name: cmp10.dc1.example.org, roles: [compute], rack: r1, management: 10.10.0.110, tunnel: 10.20.0.110}
  - {name: cmp11.dc1.example.org, roles: [compute], rack: r2, management: 10.10.0.111, tunnel: 10.20.0.111}
  - {name: cmp12.dc1.example.org, groups: [pinned], rack: r3, management: 10.10.0.112, tunnel: 10.20.0.112}
groups:
  pinned:                       # older hosts, with other interfaces and dedicated CPUs
    roles: [compute]
    interfaces: {management: eno1.10, tunnel: eno1.20, physnet2: eno2}
    config:
      nova:
        DEFAULT: {reserved_host_memory_mb: 4096}
    hardware: {dedicated_cpus: 4-31}
layers:
  host:
    time_servers: [ntp1.example.org, ntp2.example.org]
    mirror: http://mirror.example.org/debian
    security_mirror: http://mirror.example.org/debian-security
  firewall: {}
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph:
    external: {config: ceph/ceph.conf, keyrings: ceph, users: {cinder-backup: cinder-backup}}
  ovn:
    floating_range: 203.0.113.20-203.0.113.250
    tunnel_network: tunnel
    provider_networks:
      physnet2: {interface: bond1, vlans: 100-199}
  api:
    services: [keystone, glance, placement, nova, neutron, cinder]
    standard_flavors: true
    quotas: {}
    keep_deleted_days: 90       # then the rows of deleted servers and volumes are purged
    scratch: {}
    volume_backups: {}          # into the pool backups
  compute:
    hardware: {cpu_model: Cascadelake-Server-noTSX}
config:
  keystone:
    token: {expiration: 7200}
  nova:
    DEFAULT: {cpu_allocation_ratio: 4.0, reserved_host_memory_mb: 8192}
  neutron:
    quotas: {quota_floatingip: 5}
  cinder:
    ceph: {rbd_flatten_volume_from_snapshot: true}
policies:
  nova: policy/nova.yaml

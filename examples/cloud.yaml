# A whole cloud: three controllers that also store data and route tenant traffic, and two computes.
# lab: `make demo-cloud` builds it. `fournines init --example cloud` writes it without the lab's settings.
cluster: cloud
release: 2026.2
recovery:
  recover_within: 30s           # the longest gap that clients may see after any single failure
networks:
  management: {cidr: 192.168.52.0/24}
  public:     {cidr: 198.51.100.0/24}                        # users reach the APIs here
  tunnel:     {cidr: 10.0.53.0/24}                           # tenant traffic between nodes
  external:   {cidr: 172.24.4.0/24, gateway: 172.24.4.1}   # floating IPs
vips:
  internal: 192.168.52.101
  public: {address: 198.51.100.10, fqdn: cloud.example.org}
tls: {}                         # everywhere, with a CA that Fournines generates
nodes:
  - {name: ctl1, roles: [controller, storage, gateway], rack: r1,
     management: 192.168.52.11, public: 198.51.100.11, tunnel: 10.0.53.11, external: 172.24.4.11}
  - {name: ctl2, roles: [controller, storage, gateway], rack: r2,
     management: 192.168.52.12, public: 198.51.100.12, tunnel: 10.0.53.12, external: 172.24.4.12}
  - {name: ctl3, roles: [controller, storage, gateway], rack: r3,
     management: 192.168.52.13, public: 198.51.100.13, tunnel: 10.0.53.13, external: 172.24.4.13}
  - {name: cmp1, roles: [compute], rack: r1, management: 192.168.52.21, tunnel: 10.0.53.21}
  - {name: cmp2, roles: [compute], rack: r2, management: 192.168.52.22, tunnel: 10.0.53.22}
layers:
  host: {}
  firewall: {backend_clients: [192.168.52.254]}   # lab: the drills' SQL and AMQP clients
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph:
    file_size: 10GiB            # lab; real hosts write devices: [/dev/sdb]
  ovn:
    floating_range: 172.24.4.100-172.24.4.200
    tunnel_network: tunnel
    datapath: userspace         # lab
  api:
    services: [keystone, glance, placement, nova, neutron, cinder]
    volume_backups: {}          # cinder-backup, into Ceph
    standard_flavors: true
    quotas: {}                  # also for images and credentials
    keep_deleted_days: 90       # then the rows of deleted servers and volumes are purged
    scratch: {size_gib: 1, in_memory: true}   # lab
    workers: 1                  # lab
  compute:
    hypervisor: qemu            # lab
  # lab; real hosts write monitoring: {}

# A site with two CPU generations, GPUs, pinned CPUs, HDDs with NVMe, two external networks and LDAP.
# Store the directory's bind password as ldap.corp with fournines import-secrets.
cluster: typical
release: 2026.2
recovery:
  recover_within: 30s
networks:                       # the hosts' own network configuration creates the bonds and VLANs
  management: {cidr: 10.10.0.0/24, interface: bond0.10}
  storage:    {cidr: 10.30.0.0/24, interface: bond0.20}
  public:     {cidr: 198.51.100.0/24, interface: bond0.30}
  external:   {cidr: 203.0.113.0/24, gateway: 203.0.113.1, interface: bond0.40}
vips:
  internal: 10.10.0.10
  public: {address: 198.51.100.10, fqdn: cloud.example.org}
tls: {}
groups:
  control: {roles: [controller, gateway]}
  hdd:
    roles: [storage]
    ceph_devices: [/dev/sdb, /dev/sdc, /dev/sdd, /dev/sde]
    ceph_db_devices: [/dev/nvme0n1]
  older:
    roles: [compute]
    interfaces: {physnet2: eno2}
    hardware: {cpu_model: Cascadelake-Server-noTSX}
    aggregate: true
  newer:                        # their instances cannot migrate live to the older ones
    roles: [compute]
    hardware: {cpu_model: Icelake-Server-noTSX}
    aggregate: true
  gpu:
    hardware:
      pci_devices:
        a100: {id: "10de:20b5", type: PF}
  pinned:
    hardware: {dedicated_cpus: "2-31,34-63", huge_pages: {size: 1GiB, count: 448}}
    aggregate: true
nodes:
  - {name: ctl1, groups: [control], rack: r1, management: 10.10.0.11, storage: 10.30.0.11, public: 198.51.100.11}
  - {name: ctl2, groups: [control], rack: r2, management: 10.10.0.12, storage: 10.30.0.12, public: 198.51.100.12}
  - {name: ctl3, groups: [control], rack: r3, management: 10.10.0.13, storage: 10.30.0.13, public: 198.51.100.13}
  - {name: osd1, groups: [hdd], rack: r1, management: 10.10.0.31, storage: 10.30.0.31}
  - {name: osd2, groups: [hdd], rack: r2, management: 10.10.0.32, storage: 10.30.0.32}
  - {name: osd3, groups: [hdd], rack: r3, management: 10.10.0.33, storage: 10.30.0.33}
  - {name: osd4, groups: [hdd], rack: r1, management: 10.10.0.34, storage: 10.30.0.34}
  - {name: osd5, groups: [hdd], rack: r2, management: 10.10.0.35, storage: 10.30.0.35}
  - {name: osd6, groups: [hdd], rack: r3, management: 10.10.0.36, storage: 10.30.0.36}
  - {name: cmp01, groups: [older], rack: r1, management: 10.10.0.101, storage: 10.30.0.101}
  - {name: cmp02, groups: [older], rack: r2, management: 10.10.0.102, storage: 10.30.0.102}
  - {name: cmp03, groups: [older], rack: r3, management: 10.10.0.103, storage: 10.30.0.103}
  - {name: cmp04, groups: [older], rack: r1, management: 10.10.0.104, storage: 10.30.0.104}
  - {name: cmp05, groups: [newer], rack: r2, management: 10.10.0.105, storage: 10.30.0.105}
  - {name: cmp06, groups: [newer], rack: r3, management: 10.10.0.106, storage: 10.30.0.106}
  - {name: cmp07, groups: [newer], rack: r1, management: 10.10.0.107, storage: 10.30.0.107}
  - {name: cmp08, groups: [newer], rack: r2, management: 10.10.0.108, storage: 10.30.0.108}
  - {name: cmp09, groups: [newer, gpu], rack: r3, management: 10.10.0.109, storage: 10.30.0.109}
  - {name: cmp10, groups: [newer, gpu], rack: r1, management: 10.10.0.110, storage: 10.30.0.110}
  - {name: cmp11, groups: [newer, pinned], rack: r2, management: 10.10.0.111, storage: 10.30.0.111}
  - {name: cmp12, groups: [newer, pinned], rack: r3, management: 10.10.0.112, storage: 10.30.0.112}
layers:
  host:
    time_servers: [ntp1.example.org, ntp2.example.org]
  firewall: {}
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph: {public_network: storage}
  ovn:
    floating_range: 203.0.113.20-203.0.113.250
    provider_networks:
      physnet2: {interface: bond1}
    external_networks:
      campus: {physical_network: physnet2, vlan: 200, instances: true,
               cidr: 10.200.0.0/22, gateway: 10.200.0.1, floating_range: 10.200.0.20-10.200.3.250}
  api:
    services: [keystone, glance, placement, nova, neutron, cinder, horizon]
    volume_backups: {}
    quotas: {}
    keep_deleted_days: 90       # then the rows of deleted servers and volumes are purged
    scratch: {}
    ldap_domains:
      corp:
        urls: ["ldaps://ldap1.example.org", "ldaps://ldap2.example.org"]
        users: ou=people,dc=example,dc=org
        groups: ou=groups,dc=example,dc=org
        bind_dn: cn=openstack,ou=services,dc=example,dc=org
    standard_flavors: true
    flavors:
      gpu.large: {vcpus: 16, ram_mib: 65536, disk_gib: 100, properties: {"pci_passthrough:alias": "a100:1"}}
      pinned.large: {vcpus: 8, ram_mib: 32768, disk_gib: 50, group: pinned,
                     properties: {"hw:cpu_policy": dedicated, "hw:mem_page_size": 1GB}}
  compute: {}

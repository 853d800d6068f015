# Every service that Fournines deploys, for real hosts: three controllers, three storage nodes and two
# computes in three racks. It is too large for a lab; cloud.yaml is the one to try there.
cluster: everything
release: 2026.2
recovery:
  recover_within: 30s           # the longest gap that clients may see after any single failure
networks:
  management: {cidr: 192.168.62.0/24}
  public:     {cidr: 198.51.100.0/24}                        # users reach the APIs here
  tunnel:     {cidr: 10.0.63.0/24}                           # tenant traffic between nodes
  replication: {cidr: 10.0.65.0/24}                          # between members; Corosync's second link
  external:   {cidr: 203.0.113.0/24, gateway: 203.0.113.1}   # floating IPs
vips:
  internal: 192.168.62.101
  public: {address: 198.51.100.10, fqdn: cloud.example.org}
tls: {}                         # with a CA that Fournines generates
nodes:
  - {name: ctl1, roles: [controller, gateway], rack: r1, replication: 10.0.65.11,
     management: 192.168.62.11, public: 198.51.100.11, tunnel: 10.0.63.11, external: 203.0.113.11}
  - {name: ctl2, roles: [controller, gateway], rack: r2, replication: 10.0.65.12,
     management: 192.168.62.12, public: 198.51.100.12, tunnel: 10.0.63.12, external: 203.0.113.12}
  - {name: ctl3, roles: [controller, gateway], rack: r3, replication: 10.0.65.13,
     management: 192.168.62.13, public: 198.51.100.13, tunnel: 10.0.63.13, external: 203.0.113.13}
  - {name: sto1, roles: [storage], rack: r1, management: 192.168.62.31, replication: 10.0.65.31}
  - {name: sto2, roles: [storage], rack: r2, management: 192.168.62.32, replication: 10.0.65.32}
  - {name: sto3, roles: [storage], rack: r3, management: 192.168.62.33, replication: 10.0.65.33}
  - {name: cmp1, roles: [compute], rack: r1, management: 192.168.62.21, tunnel: 10.0.63.21}
  - {name: cmp2, roles: [compute], rack: r2, management: 192.168.62.22, tunnel: 10.0.63.22}
layers:
  host: {}
  firewall: {}
  membership:                   # only for instance recovery: Pacemaker fences controllers and computes
    fencing:
      - agent: fence_redfish
        parameters: {username: fence, ssl_secure: true}
        nodes:
          ctl1: {ip: 10.0.64.11}
          ctl2: {ip: 10.0.64.12}
          ctl3: {ip: 10.0.64.13}
          cmp1: {ip: 10.0.64.21}
          cmp2: {ip: 10.0.64.22}
        secrets: {password: bmc}
        acts_within: 5s
      - agent: fence_apc        # a BMC loses power with its machine
        level: 2
        parameters: {username: fence}
        nodes:
          ctl1: {ip: 10.0.64.91, plug: 1}
          ctl2: {ip: 10.0.64.92, plug: 1}
          ctl3: {ip: 10.0.64.93, plug: 1}
          cmp1: {ip: 10.0.64.91, plug: 2}
          cmp2: {ip: 10.0.64.92, plug: 2}
        secrets: {password: pdu}
        acts_within: 5s
  database: {max_connections: 4000}   # the pools of all these services can exceed the derived limit
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph:
    devices: [/dev/sdb, /dev/sdc]   # images, volumes and instance disks
  swift:
    devices: [/dev/sdd, /dev/sde]   # objects
  ovn:
    floating_range: 203.0.113.100-203.0.113.200
    tunnel_network: tunnel
  api:
    services: [keystone, glance, placement, nova, neutron, cinder, swift, octavia, heat, horizon,
               gnocchi, aodh, ceilometer, masakari, barbican, designate]
    volume_backups: {}          # into Ceph
    quotas: {}                  # for Glance, Swift, Barbican and others that have none
    keep_deleted_days: 90       # then the rows of deleted servers and volumes are purged
    scratch: {}                 # bounded space for images; in a lab, {size_gib: 1, in_memory: true}
    standard_flavors: true
    s3: true                    # on Swift's port
    notifications: true         # Ceilometer reads them
  compute: {consoles: [novnc, spice]}
  instances: {recover: true}    # restart the instances of a failed compute on the other
  monitoring: {webhooks: ["https://alerts.example.org/hook"]}

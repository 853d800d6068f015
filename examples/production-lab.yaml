# A cloud with the settings of real hosts, in a lab. vm1 and vm2 become virtual machines, because they need KVM,
# Open vSwitch's kernel datapath, disks, a bond and VLANs. The controllers stay containers.
# On two cores without nested KVM, it is up in 30 minutes.
cluster: production-lab
release: 2026.2
recovery:
  recover_within: 2m            # lab; real hosts write recover_within: 30s
networks:
  management: {cidr: 192.168.62.0/24}
  tunnel:     {cidr: 10.0.63.0/24, interface: bond0.20}
  external:   {cidr: 172.24.6.0/24, gateway: 172.24.6.1, interface: bond0.40}
vips:
  internal: 192.168.62.101
tls: {}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.62.11}
  - {name: ctl2, roles: [controller], management: 192.168.62.12}
  - {name: ctl3, roles: [controller], management: 192.168.62.13}
  - {name: vm1, roles: [compute, gateway, storage], management: 192.168.62.21, tunnel: 10.0.63.21,
     interfaces: {management: bond0.10}}
  - {name: vm2, roles: [compute, gateway, storage], management: 192.168.62.22, tunnel: 10.0.63.22,
     interfaces: {management: bond0.10}}
layers:
  host: {}
  backup: false                 # lab
  firewall: {backend_clients: [192.168.62.254]}   # lab: the drills' SQL and AMQP clients
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph:
    devices: [/dev/sdb]
    node_file_size: {ctl1: 10GiB}   # lab: the third replica
  ovn:
    floating_range: 172.24.6.100-172.24.6.200
    tunnel_network: tunnel
    provider_networks:
      physnet2: {interface: eno3, vlans: 100-199}
  api:
    services: [keystone, glance, placement, nova, neutron, cinder]
    quotas: false               # lab
    scratch: false              # lab
    workers: 1                  # lab
  compute: {}

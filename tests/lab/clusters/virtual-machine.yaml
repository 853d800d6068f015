# Ceph on two containers and the virtual machine vm1, which has three disks and a bond with VLANs.
cluster: virtualtest
release: 2026.2
recovery: {recover_within: 30s}
networks:
  management:  {cidr: 192.168.62.0/24}
  replication: {cidr: 10.0.63.0/24}
  # For the test that adds a cloud: a running lab cannot get more networks.
  tunnel:      {cidr: 10.0.64.0/24}
  external:    {cidr: 172.24.6.0/24}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.62.11, replication: 10.0.63.11,
     tunnel: 10.0.64.11, external: 172.24.6.11}
  - {name: ctl2, roles: [controller, storage], management: 192.168.62.12, replication: 10.0.63.12,
     tunnel: 10.0.64.12, external: 172.24.6.12}
  - {name: ctl3, roles: [controller], management: 192.168.62.13, replication: 10.0.63.13,
     tunnel: 10.0.64.13, external: 172.24.6.13}
  - {name: vm1, roles: [storage], management: 192.168.62.21, replication: 10.0.63.21,
     tunnel: 10.0.64.21, external: 172.24.6.21, interfaces: {management: bond0.10, replication: bond0.20}}
layers:
  host: {}
  firewall: false
  ceph:
    file_size: 10GiB
    node_devices: {vm1: [/dev/sdb]}
    node_db_devices: {vm1: [/dev/sdc]}
    clients:
      - {user: tester, pools: [volumes], nodes: [ctl1], group: root}

# Ceph on three nodes with file-backed OSDs.
cluster: cephtest
release: 2025.1
recovery: {recover_within: 30s}
networks:
  management:  {cidr: 192.168.42.0/24}
  replication: {cidr: 10.0.42.0/24}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.42.11, replication: 10.0.42.11, rack: r1}
  - {name: ctl2, roles: [controller, storage], management: 192.168.42.12, replication: 10.0.42.12, rack: r2}
  - {name: ctl3, roles: [controller, storage], management: 192.168.42.13, replication: 10.0.42.13, rack: r3}
layers:
  host: {}
  firewall: false
  ceph:
    file_size: 4GiB
    clients:
      - {user: tester, pools: [volumes], read_only_pools: [images], nodes: [ctl1, ctl2, ctl3], group: root}

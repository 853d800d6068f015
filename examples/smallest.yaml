# The smallest cloud. TLS, the firewall, quotas, backups and the layers that its services need are defaults.
cluster: small
release: 2026.2
recovery:
  recover_within: 30s
networks:
  management: {cidr: 10.0.1.0/24}
  tunnel: {cidr: 10.0.2.0/24}
  external: {cidr: 172.24.4.0/24, gateway: 172.24.4.1}
vips: {internal: 10.0.1.100}
nodes:
  - {name: ctl1, roles: [controller, storage, gateway], management: 10.0.1.11, tunnel: 10.0.2.11, external: 172.24.4.11}
  - {name: ctl2, roles: [controller, storage, gateway], management: 10.0.1.12, tunnel: 10.0.2.12, external: 172.24.4.12}
  - {name: ctl3, roles: [controller, storage, gateway], management: 10.0.1.13, tunnel: 10.0.2.13, external: 172.24.4.13}
  - {name: cmp1, roles: [compute], management: 10.0.1.21, tunnel: 10.0.2.21}
  - {name: cmp2, roles: [compute], management: 10.0.1.22, tunnel: 10.0.2.22}
layers:
  ceph: {devices: [/dev/sdb]}
  ovn: {floating_range: 172.24.4.100-172.24.4.200, tunnel_network: tunnel}
  api: {services: [keystone, glance, placement, nova, neutron, cinder]}

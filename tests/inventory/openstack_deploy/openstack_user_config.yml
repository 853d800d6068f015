---
cidr_networks:
  management: 10.30.0.0/22
  tunnel: 10.30.4.0/22
  storage: 10.30.8.0/22

used_ips:
  - "10.30.0.1,10.30.0.99"

global_overrides:
  internal_lb_vip_address: 10.30.0.9
  external_lb_vip_address: cloud.example.org
  management_bridge: br-mgmt
  provider_networks:
    - network: {container_bridge: br-mgmt, ip_from_q: management, type: raw, is_management_address: true}
    - network: {container_bridge: br-vxlan, ip_from_q: tunnel, type: geneve, range: "1:1000", net_name: geneve}
    - network: {container_bridge: br-ex, network_interface: bond1, type: flat, net_name: physnet1}
    - network: {container_bridge: br-vlan, network_interface: bond2, type: vlan, range: "100:199",
                net_name: physnet2}

_infra: &infra
  infra1: {ip: 10.30.0.11}
  infra2: {ip: 10.30.0.12}
  infra3: {ip: 192.168.9.13, management_ip: 10.30.0.13}

shared-infra_hosts: *infra
repo-infra_hosts: *infra
load_balancer_hosts: *infra
identity_hosts: *infra
image_hosts: *infra
placement-infra_hosts: *infra
compute-infra_hosts: *infra
storage-infra_hosts: *infra
storage_hosts: *infra
network-infra_hosts: *infra
network-gateway_hosts: *infra
dashboard_hosts: *infra
ceph-mon_hosts: *infra
ceph-osd_hosts: *infra
compute_hosts:
  compute1: {ip: 10.30.1.21}
  compute2: {ip: 10.30.1.22}

internal_net_name: inner
admin_oc_net_name: ssh
public_net_name: front
tunnel_net_name: overlay
external_net_names: [floating]
inner_vlan: 41
inner_cidr: "10.{{ inner_vlan }}.0.0/22"
inner_vip_address: "10.{{ inner_vlan }}.0.2"
inner_mtu: 9000
front_cidr: 198.51.100.0/26
front_vip_address: 198.51.100.2
front_fqdn: cloud.example.net
overlay_cidr: 10.43.0.0/22
floating_cidr: 203.0.113.0/25
floating_gateway: 203.0.113.126
floating_neutron_allocation_pool_start: 203.0.113.20
floating_neutron_allocation_pool_end: 203.0.113.90

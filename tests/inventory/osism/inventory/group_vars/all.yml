internal_address: "10.50.0.{{ number }}"
network_interface: vlan50
neutron_external_interface: vlan60

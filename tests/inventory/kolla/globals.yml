---
kolla_base_distro: "debian"
openstack_release: "2025.1"
kolla_internal_vip_address: "10.20.0.250"
kolla_external_vip_address: "198.51.100.10"
kolla_external_fqdn: "cloud.{{ site_domain }}"
site_domain: example.org
kolla_external_vip_interface: bond0.30
neutron_external_interface: bond1,bond2
neutron_plugin_agent: "ovn"
openstack_region_name: north
openstack_service_workers: 4
kolla_internal_fqdn: api.example.org
kolla_enable_tls_external: "yes"
enable_neutron_provider_networks: "yes"
enable_cinder: "yes"
glance_backend_ceph: "yes"
cinder_backend_ceph: "yes"
ceph_glance_pool_name: images
ceph_cinder_pool_name: fast-volumes
enable_haproxy: "yes"
enable_heat: "no"
enable_octavia: "yes"
enable_swift: "no"
docker_registry: "{{ lookup('env', 'REGISTRY') }}"

# Translated from an inventory of OpenStack-Ansible. It describes a new cloud of the same shape,
# and does not adopt the running one. Review every TODO before the first apply.
cluster: openstack                  # choose the name before the first plan
release: 2026.2                     # the hosts must run Debian 13
recovery:
  recover_within: 30s               # the longest outage after any single failure
networks:
  management:                       # services and their clients
    cidr: 10.30.0.0/22
    interface: br-mgmt
  public:                           # users reach the APIs here
    cidr: 198.51.100.0/25
  storage:                          # Ceph and its clients
    cidr: 10.30.8.0/22
  tunnel:                           # tenant traffic between nodes
    cidr: 10.30.4.0/22
    interface: br-vxlan
  external:                         # floating IPs and routers
    cidr: 203.0.113.0/24            # TODO: an example; write the subnet of your external Neutron network
    gateway: 203.0.113.1            # TODO: an example; write its router
    interface: bond1
vips:
  internal:
    address: 10.30.0.9
  public:
    address: 198.51.100.10
    fqdn: cloud.example.org
tls: {}                             # encrypt all traffic; a generated CA issues the missing certificates
nodes:                              # add rack: and power: as failure domains
  - name: infra1
    roles: [controller, storage, gateway]
    management: 10.30.0.11
    public: 198.51.100.11           # TODO: a guess; write the node's address in network public
    storage: 10.30.8.11             # TODO: a guess; write the node's address in network storage
    tunnel: 10.30.4.11              # TODO: a guess; write the node's address in network tunnel
  - name: infra2
    roles: [controller, storage, gateway]
    management: 10.30.0.12
    public: 198.51.100.12           # TODO: a guess; write the node's address in network public
    storage: 10.30.8.12             # TODO: a guess; write the node's address in network storage
    tunnel: 10.30.4.12              # TODO: a guess; write the node's address in network tunnel
  - name: infra3
    roles: [controller, storage, gateway]
    management: 10.30.0.13
    public: 198.51.100.13           # TODO: a guess; write the node's address in network public
    storage: 10.30.8.13             # TODO: a guess; write the node's address in network storage
    tunnel: 10.30.4.13              # TODO: a guess; write the node's address in network tunnel
    reach:
      host: 192.168.9.13
  - name: compute1
    roles: [compute]
    management: 10.30.1.21
    storage: 10.30.9.21             # TODO: a guess; write the node's address in network storage
    tunnel: 10.30.5.21              # TODO: a guess; write the node's address in network tunnel
  - name: compute2
    roles: [compute]
    management: 10.30.1.22
    storage: 10.30.9.22             # TODO: a guess; write the node's address in network storage
    tunnel: 10.30.5.22              # TODO: a guess; write the node's address in network tunnel
layers:
  host:                             # host names, time and kernel settings
    time_servers: [ntp1.example.org, ntp2.example.org]
  firewall: {}                      # only the nodes reach the back ends; list other hosts as backend_clients
  database: {}                      # MariaDB with Galera
  messaging: {}                     # RabbitMQ
  cache: {}                         # memcached
  loadbalancer: {}                  # HAProxy and Keepalived
  etcd: {}                          # the locks of cinder
  ceph:                             # images, volumes and instance disks
    devices: ["/dev/disk/by-path/pci-0000:3b:00.0-nvme-1"]
    public_network: storage
  ovn:                              # tenant networks, routers and floating IPs
    tunnel_network: tunnel
    floating_range: 203.0.113.100-203.0.113.200  # TODO: an example; write the allocation pool of the external network
    provider_networks:
      physnet2:                     # for floating IPs on it, add its subnet under external_networks
        roles: [compute, gateway]
        vlans: "100-199"
        interface: bond2
  api:                              # the OpenStack services
    services: [keystone, glance, placement, cinder, neutron, nova, barbican, heat, horizon]
    standard_flavors: true
    quotas: {}                      # limits for each project's images and other records
    scratch: {}                     # bounded room for staged and converted images
    keep_deleted_days: 90           # then deleted resources' rows are purged
  compute: {}                       # nova-compute with libvirt
config:
  nova:
    DEFAULT:
      ram_allocation_ratio: "1.0"   # from openstack_deploy/user_variables.yml:9
    filter_scheduler:
      enabled_filters: [ComputeFilter, ImagePropertiesFilter]  # from openstack_deploy/user_variables.yml:12

# Not translated, hosts:
#   openstack_deploy/conf.d/more/heat.yaml:1: orchestration_hosts on extra1: Fournines runs it on the controllers
#   openstack_deploy/conf.d/more/heat.yaml:4: key_manager_hosts on extra1: Fournines runs it on the controllers
#   openstack_deploy/conf.d/more/heat.yaml:2: host extra1 is no controller, compute, gateway or OSD

# Not translated, options, policies and certificates:
#   openstack_deploy/user_variables.yml:10: reserved_host_cpus is a template or not a plain value
#   openstack_deploy/group_vars/nova_compute.yml:2: [libvirt] cpu_mode of nova stops nova-compute if it is custom and cpu_models is not set: write cpu_models beside it, such as [Skylake-Server]

# Not translated, other variables:
#   openstack_deploy/openstack_user_config.yml:16: range
#   openstack_deploy/openstack_user_config.yml:16: net_name
#   openstack_deploy/openstack_user_config.yml:17: net_name

# Not translated, files that were not read:
#   openstack_deploy/group_vars/galera_container.yml: not read

# Not translated, settings that are overridden, or only for the deployment tool:
#   openstack_deploy/openstack_user_config.yml:27: repo_infra_hosts
#   openstack_deploy/openstack_user_config.yml:7: used_ips
#   openstack_deploy/openstack_user_config.yml:21: _infra
#   openstack_deploy/conf.d/more/heat.yaml:3: ip is overridden, or is for no imported host
#   openstack_deploy/conf.d/more/heat.yaml:6: ip is overridden, or is for no imported host
#   openstack_deploy/user_variables.yml:6: lxc_container_backing_store
#   openstack_deploy/openstack_user_config.yml:15: container_bridge
#   openstack_deploy/openstack_user_config.yml:15: type
#   openstack_deploy/openstack_user_config.yml:15: is_management_address
#   openstack_deploy/openstack_user_config.yml:16: type
#   openstack_deploy/openstack_user_config.yml:17: container_bridge
#   openstack_deploy/openstack_user_config.yml:18: container_bridge

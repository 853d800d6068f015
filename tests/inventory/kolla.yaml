# Translated from an inventory of kolla-ansible. It describes a new cloud of the same shape,
# and does not adopt the running one. Review every TODO before the first apply.
cluster: openstack                  # choose the name before the first plan
release: 2025.1                     # the hosts must run Debian 13
recovery:
  recover_within: 30s               # the longest outage after any single failure
networks:
  management:                       # services and their clients
    cidr: 10.20.0.0/24              # TODO: check the prefix length of network management
  public:                           # users reach the APIs here
    cidr: 198.51.100.0/24           # TODO: check the prefix length of network public
  external:                         # floating IPs and routers
    cidr: 203.0.113.0/24            # TODO: an example; write the subnet of your external Neutron network
    gateway: 203.0.113.1            # TODO: an example; write its router
vips:
  internal:
    address: 10.20.0.250
  public:
    address: 198.51.100.10
    fqdn: cloud.example.org
nodes:                              # add rack: and power: as failure domains
  - name: ctl01
    roles: [controller, gateway]
    management: 10.20.0.11
    public: 198.51.100.11           # TODO: a guess; write the node's address in network public
    external: 203.0.113.11          # TODO: a guess; write the node's address in network external
    reach:
      user: deploy
  - name: ctl02
    roles: [controller, gateway]
    management: 10.20.0.12
    public: 198.51.100.12           # TODO: a guess; write the node's address in network public
    external: 203.0.113.12          # TODO: a guess; write the node's address in network external
    reach:
      user: deploy
  - name: ctl03
    roles: [controller, gateway]
    management: 10.20.0.13
    public: 198.51.100.13           # TODO: a guess; write the node's address in network public
    external: 203.0.113.13          # TODO: a guess; write the node's address in network external
    reach:
      user: deploy
  - name: cmp01
    roles: [compute]
    management: 10.20.0.21
    reach:
      user: deploy
  - name: cmp02
    roles: [compute]
    management: 10.20.0.22
    reach:
      user: deploy
      port: 2222
layers:
  host: {}                          # host names, time and kernel settings
  database: {}                      # MariaDB with Galera
  messaging: {}                     # RabbitMQ
  cache: {}                         # memcached
  loadbalancer: {}                  # HAProxy and Keepalived
  ceph:                             # images, volumes and instance disks
    external:
      config: ceph/ceph.conf        # TODO: copy the ceph.conf of your Ceph cluster there
      keyrings: ceph                # TODO: copy each ceph.client.USER.keyring there
  ovn:                              # tenant networks, routers and floating IPs
    floating_range: 203.0.113.100-203.0.113.200  # TODO: an example; write the allocation pool of the external network
  api:                              # the OpenStack services
    services: [keystone, glance, placement, nova, neutron]
    region: north
    workers: 4
  compute: {}                       # nova-compute with libvirt

# Not translated:
#   kolla/multinode:15: host mon01 is not in control, network or compute
#   service horizon: Fournines does not deploy it
#   kolla/multinode:31: ansible_become_password
#   kolla/multinode:32: network_interface
#   kolla/globals.yml:2: kolla_base_distro
#   kolla/globals.yml:8: kolla_external_vip_interface
#   kolla/globals.yml:9: neutron_external_interface
#   kolla/globals.yml:15: enable_octavia
#   kolla/globals.yml:17: docker_registry is a template
#   kolla/multinode:12: network_interface
#   storage on local disks, LVM or NFS: Nova and Cinder need Ceph. Use an external cluster, or give three nodes the role storage and list their devices

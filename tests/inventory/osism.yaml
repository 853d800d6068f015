# Translated from an inventory of OSISM. It describes a new cloud of the same shape,
# and does not adopt the running one. Review every TODO before the first apply.
cluster: openstack                  # choose the name before the first plan
release: 2026.2                     # the hosts must run Debian 13
recovery:
  recover_within: 30s               # the longest outage after any single failure
networks:
  management:                       # services and their clients
    cidr: 10.50.0.0/24              # TODO: check the prefix length of network management
    interface: vlan50
  external:                         # floating IPs and routers
    cidr: 203.0.113.0/24            # TODO: an example; write the subnet of your external Neutron network
    gateway: 203.0.113.1            # TODO: an example; write its router
    interface: vlan60
vips:
  internal:
    address: 10.50.0.9
    fqdn: api.example.net
tls: {}                             # encrypt all traffic; a generated CA issues the missing certificates
nodes:                              # add rack: and power: as failure domains
  - name: c1
    roles: [controller, gateway]
    management: 10.50.0.11
    reach:
      host: c1
      user: operator
  - name: c2
    roles: [controller, gateway]
    management: 10.50.0.12
    reach:
      host: c2
      user: operator
  - name: c3
    roles: [controller, gateway]
    management: 10.50.0.13
    reach:
      host: c3
      user: operator
  - name: h1
    roles: [compute, storage]
    management: 10.50.0.21
    config:
      nova:
        libvirt:
          cpu_mode: host-passthrough  # from osism/environments/kolla/files/overlays/nova/nova-compute.conf:2
    reach:
      host: h1
      user: operator
  - name: h2
    roles: [compute, storage]
    management: 10.50.0.22
    config:
      nova:
        libvirt:
          cpu_mode: host-passthrough  # from osism/environments/kolla/files/overlays/nova/nova-compute.conf:2
    reach:
      host: h2
      user: operator
  - name: h3
    roles: [compute, storage]
    management: 10.50.0.23
    config:
      nova:
        libvirt:
          cpu_mode: host-passthrough  # from osism/environments/kolla/files/overlays/nova/nova-compute.conf:2
    reach:
      host: h3
      user: operator
layers:
  host:                             # host names, time and kernel settings
    time_servers: [ntp.example.net]
  firewall: {}                      # only the nodes reach the back ends; list other hosts as backend_clients
  database: {}                      # MariaDB with Galera
  messaging: {}                     # RabbitMQ
  cache: {}                         # memcached
  loadbalancer: {}                  # HAProxy and Keepalived
  etcd: {}                          # the locks of cinder, gnocchi, aodh, ceilometer
  ceph:                             # images, volumes and instance disks
    devices: [/dev/nvme1n1, /dev/nvme2n1]
  ovn:                              # tenant networks, routers and floating IPs
    floating_range: 203.0.113.100-203.0.113.200  # TODO: an example; write the allocation pool of the external network
  api:                              # the OpenStack services
    services: [keystone, glance, placement, cinder, neutron, nova, octavia, horizon, gnocchi, aodh, ceilometer, masakari]
    notifications: true
    standard_flavors: true
    quotas: {}                      # limits for each project's images and other records
    scratch: {}                     # bounded room for staged and converted images
    keep_deleted_days: 90           # then deleted resources' rows are purged
    volume_backups: {}              # in Ceph's pool backups
  compute: {}                       # nova-compute with libvirt

# Not translated, services and features:
#   service grafana: Fournines does not deploy it
#   service prometheus: Fournines does not deploy it
#   osism/environments/kolla/secrets.yml: passwords: to keep them, give them to fournines import-secrets before the first plan
#   Octavia's amphora provider: Fournines deploys Octavia with the OVN provider
#   instance recovery by Masakari's monitors: add the layers instances and membership, with the hosts' BMCs

# Not translated, hosts:
#   osism/inventory/20-roles:2: host boss is in none of the groups control, compute, network, ceph-resource

# Not translated, other variables:
#   osism/environments/kolla/configuration.yml:3: kolla_enable_tls_external is off

# Not translated, files that were not read:
#   osism/environments/monitoring: the whole directory

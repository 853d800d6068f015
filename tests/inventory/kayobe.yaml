# Translated from an inventory of Kayobe. It describes a new cloud of the same shape,
# and does not adopt the running one. Review every TODO before the first apply.
cluster: openstack                  # choose the name before the first plan
release: 2026.2                     # the hosts must run Debian 13
recovery:
  recover_within: 30s               # the longest outage after any single failure
networks:
  management:                       # services and their clients
    cidr: 10.41.0.0/22
    interface: bond0.41
  public:                           # users reach the APIs here
    cidr: 198.51.100.0/26
    interface: bond0.42
  tunnel:                           # tenant traffic between nodes
    cidr: 10.43.0.0/22
    interface: bond0.43
  external:                         # floating IPs and routers
    cidr: 203.0.113.0/25
    gateway: 203.0.113.126
    interface: bond1
vips:
  internal:
    address: 10.41.0.2
  public:
    address: 198.51.100.2
    fqdn: cloud.example.net
tls: {}                             # encrypt all traffic; a generated CA issues the missing certificates
nodes:                              # add rack: and power: as failure domains
  - name: head1
    roles: [controller, gateway]
    management: 10.41.1.1
    public: 198.51.100.21
    tunnel: 10.43.2.31
    reach:
      host: 10.40.0.1
      user: stack
  - name: head2
    roles: [controller, gateway]
    management: 10.41.1.2
    public: 198.51.100.22
    tunnel: 10.43.2.32
    reach:
      host: 10.40.0.2
      user: stack
  - name: head3
    roles: [controller, gateway]
    management: 10.41.1.3
    public: 198.51.100.23
    tunnel: 10.43.2.33
    reach:
      host: 10.40.0.3
      user: stack
  - name: hv1
    roles: [compute]
    management: 10.41.1.9
    tunnel: 10.43.2.39
    reach:
      host: 10.40.0.9
      user: stack
layers:
  host:                             # host names, time and kernel settings
    time_servers: [ntp.example.net]
  firewall: {}                      # only the nodes reach the back ends; list other hosts as backend_clients
  database: {}                      # MariaDB with Galera
  messaging: {}                     # RabbitMQ
  cache: {}                         # memcached
  loadbalancer: {}                  # HAProxy and Keepalived
  etcd: {}                          # the locks of cinder
  ceph:                             # images, volumes and instance disks
    external:
      config: ceph/ceph.conf        # TODO: copy the ceph.conf of your Ceph cluster there
      keyrings: ceph                # TODO: copy ceph.client.USER.keyring there for glance, cinder, nova
  ovn:                              # tenant networks, routers and floating IPs
    tunnel_network: tunnel
    floating_range: 203.0.113.20-203.0.113.90
  api:                              # the OpenStack services
    services: [keystone, glance, placement, cinder, neutron, nova, barbican, horizon]
    standard_flavors: true
    quotas: {}                      # limits for each project's images and other records
    scratch: {}                     # bounded room for staged and converted images
    keep_deleted_days: 90           # then deleted resources' rows are purged
  compute: {}                       # nova-compute with libvirt
config:
  keystone:
    federation:
      trusted_dashboard: "https://cloud.example.net/auth/websso/"  # from kayobe/kolla/config/keystone.conf:2

# Not translated, services and features:
#   kayobe/secrets.yml: passwords: to keep them, give them to fournines import-secrets before the first plan

# Not translated, hosts:
#   kayobe/inventory/hosts:2: host seed1 is in none of the groups controllers, compute, network

# Not translated, other variables:
#   kayobe/networks.yml:9: inner_mtu

# Not translated, files that were not read:
#   kayobe/hooks: the whole directory

# Not translated, settings that are overridden, or only for the deployment tool:
#   kayobe/kolla.yml:5: kolla_docker_namespace

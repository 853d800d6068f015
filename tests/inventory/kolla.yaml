# Translated from an inventory of kolla-ansible. It describes a new cloud of the same shape,
# and does not adopt the running one. Review every TODO before the first apply.
cluster: openstack                  # choose the name before the first plan
release: 2026.2                     # the hosts must run Debian 13
recovery:
  recover_within: 30s               # the longest outage after any single failure
networks:
  management:                       # services and their clients
    cidr: 10.20.0.0/24              # TODO: check the prefix length of network management
    interface: bond0.20
  public:                           # users reach the APIs here
    cidr: 198.51.100.0/24           # TODO: check the prefix length of network public
    interface: bond0.30
  external:                         # floating IPs and routers
    cidr: 203.0.113.0/24            # TODO: an example; write the subnet of your external Neutron network
    gateway: 203.0.113.1            # TODO: an example; write its router
    interface: bond1
vips:
  internal:
    address: 10.20.0.250
    fqdn: api.example.org
  public:
    address: 198.51.100.10
    fqdn: cloud.example.org
tls: {}                             # encrypt all traffic; a generated CA issues the missing certificates
nodes:                              # add rack: and power: as failure domains
  - name: ctl01
    roles: [controller, gateway]
    management: 10.20.0.11
    public: 198.51.100.11           # TODO: a guess; write the node's address in network public
    config:
      nova:
        scheduler:
          workers: "2"              # TODO: was only for nova-scheduler, and now reaches all of nova on the node
    reach:
      user: deploy
  - name: ctl02
    roles: [controller, gateway]
    management: 10.20.0.12
    public: 198.51.100.12           # TODO: a guess; write the node's address in network public
    config:
      nova:
        scheduler:
          workers: "2"              # TODO: was only for nova-scheduler, and now reaches all of nova on the node
    reach:
      user: deploy
  - name: ctl03
    roles: [controller, gateway]
    management: 10.20.0.13
    public: 198.51.100.13           # TODO: a guess; write the node's address in network public
    config:
      nova:
        scheduler:
          workers: "2"              # TODO: was only for nova-scheduler, and now reaches all of nova on the node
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
    config:
      nova:
        DEFAULT:
          reserved_host_memory_mb: "8192"  # from kolla/config/nova/cmp02/nova.conf:2
    interfaces:
      management: eno1
    reach:
      user: deploy
      port: 2222
layers:
  host: {}                          # host names, time and kernel settings
  firewall: {}                      # only the nodes reach the back ends; list other hosts as backend_clients
  database: {}                      # MariaDB with Galera
  messaging: {}                     # RabbitMQ
  cache: {}                         # memcached
  loadbalancer: {}                  # HAProxy and Keepalived
  etcd: {}                          # the locks of cinder
  ceph:                             # images, volumes and instance disks
    external:
      config: kolla/config/glance/ceph.conf
      users:
        cinder-backup: cinder-backup
      keyrings: ceph                # TODO: copy ceph.client.USER.keyring there for glance, cinder, cinder-backup
      pools:
        volumes: fast-volumes       # from kolla/globals.yml:20
  ovn:                              # tenant networks, routers and floating IPs
    external_instances: true
    floating_range: 203.0.113.100-203.0.113.200  # TODO: an example; write the allocation pool of the external network
    provider_networks:
      physnet2:                     # for floating IPs on it, add its subnet under external_networks
        roles: [compute, gateway]
        vlans: "100-199,300-310"
        interface: bond2
  api:                              # the OpenStack services
    services: [keystone, glance, placement, cinder, neutron, nova, octavia, horizon]
    region: north
    workers: 4
    standard_flavors: true
    quotas: {}                      # limits for each project's images and other records
    scratch: {}                     # bounded room for staged and converted images
    keep_deleted_days: 90           # then deleted resources' rows are purged
    volume_backups: {}              # in Ceph's pool backups
  compute:                          # nova-compute with libvirt
    disks: local
config:
  nova:
    DEFAULT:
      cpu_allocation_ratio: "4.0"   # from kolla/config/nova.conf:2
    pci:
      alias: ["{\"name\": \"a\"}", "{\"name\": \"b\"}"]  # from kolla/config/nova.conf:7
  octavia:
    DEFAULT:
      debug: "true"                 # from kolla/config/octavia.conf:2
policies:
  nova: kolla/config/nova/policy.yaml

# Not translated, services and features:
#   kolla/globals.yml:23: Octavia's amphora provider: Fournines deploys Octavia with the OVN provider
#   kolla/globals.yml:3: openstack_release "2025.1": the new cloud has 2026.2

# Not translated, hosts:
#   kolla/multinode:15: host mon01 is in none of the groups control, compute, network

# Not translated, options, policies and certificates:
#   kolla/config/glance/ceph.client.glance.keyring: this keyring: copy it to keyrings of layer ceph
#   kolla/config/nova.conf:4: transport_url in [DEFAULT]: Fournines sets it itself
#   kolla/config/nova.conf:3: nova 2026.2 has no option no_such_option in [DEFAULT]: for a plugin's option, write {unchecked: VALUE}
#   kolla/config/nova.conf:11: nova 2026.2 has no section [vendor]: correct it, or write each value of a plugin's section as {unchecked: VALUE}
#   kolla/config/nova.conf:12: nova 2026.2 has no section [vendor]: correct it, or write each value of a plugin's section as {unchecked: VALUE}
#   kolla/config/nova.conf:15: [neutron] password of nova is a secret, which must not be in the cluster file: write {secret: NAME}, and store config.NAME with fournines import-secrets
#   the public certificate: cannot read kolla/certificates/haproxy.pem: No such file or directory: give the path of a PEM file, relative to the cluster file

# Not translated, other variables:
#   kolla/multinode:31: ansible_become_password

# Not translated, settings that are overridden, or only for the deployment tool:
#   kolla/multinode:21: host localhost is in none of the groups control, compute, network
#   kolla/multinode:15: ansible_host is overridden, or is for no imported host
#   kolla/multinode:21: ansible_connection is overridden, or is for no imported host
#   kolla/multinode:30: ansible_become
#   kolla/globals.yml:2: kolla_base_distro
#   kolla/globals.yml:25: docker_registry is a template

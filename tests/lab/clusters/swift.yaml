# Swift with its S3 API, at the public address of the cloud example.
cluster: objecttest
release: 2026.2
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.52.0/24}
  public: {cidr: 198.51.100.0/24}
vips:
  internal: 192.168.52.101
  public: {address: 198.51.100.10, fqdn: cloud.example.org}
tls: {}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.52.11, public: 198.51.100.11, rack: r1}
  - {name: ctl2, roles: [controller, storage], management: 192.168.52.12, public: 198.51.100.12, rack: r2}
  - {name: ctl3, roles: [controller, storage], management: 192.168.52.13, public: 198.51.100.13, rack: r3}
layers:
  host: {}
  firewall: {}
  backup: false
  database: {}
  cache: {}
  loadbalancer: {}
  swift: {plain_directory: true, part_power: 6}
  api: {services: [keystone, swift], s3: true, workers: 1, quotas: false}

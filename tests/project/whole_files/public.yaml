# Three controllers that store data too, with a network for the public VIP.
cluster: public
release: 2026.2
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.42.0/24}
  public: {cidr: 203.0.113.0/24}
vips: {internal: 192.168.42.101, public: 203.0.113.10}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.42.11, public: 203.0.113.11}
  - {name: ctl2, roles: [controller, storage], management: 192.168.42.12, public: 203.0.113.12}
  - {name: ctl3, roles: [controller, storage], management: 192.168.42.13, public: 203.0.113.13}
layers:
  host: {}
  backup: false
  database: {}
  cache: {}
  loadbalancer: {}
  swift: {devices: [/dev/sdb]}
  api: {services: [keystone, swift]}

# Three nodes where Pacemaker runs what may run once only, and fences a node before its work goes elsewhere: powered off
# through its BMC. Database, broker and cache are clusters of their own and need no shared disk; the APIs are all where
# their address is, Neutron's network controller has a node too. Try it on this machine:
#   fournines lab up examples/three-node-active-passive.yaml
cluster: active-passive
release: zed

recovery:
  recover_within: 20s            # detection, fencing and a start elsewhere; see: fournines render --explain

networks:
  management:  {cidr: 192.168.42.0/24, switch: sw-a}
  replication: {cidr: 10.0.42.0/24,    switch: sw-b}    # Galera, and the second link of the heartbeats

vips:
  internal: 192.168.42.101       # Keepalived's, before HAProxy: database and broker
  api:      192.168.42.103       # Pacemaker's, with the APIs

nodes:
  - {name: node1, management: 192.168.42.81, replication: 10.0.42.101, rack: r1, power: pdu-a}
  - {name: node2, management: 192.168.42.82, replication: 10.0.42.102, rack: r2, power: pdu-b}
  - {name: node3, management: 192.168.42.83, replication: 10.0.42.103, rack: r3, power: pdu-c}

layers:
  host: {}
  database: {buffer_pool_mib: 128}
  messaging: {disk_reserve_mb: 100}
  cache: {}
  images: {}
  loadbalancer: {}
  api:
    pattern: active-passive
    services: [keystone, glance, cinder, neutron, ceilometer-central]
  network: {}                    # external_interface: eth2 leads out of the cloud
  membership:
    fencing: lab                 # the power switches of a lab; on your machines, name theirs:
    # fencing:
    #   - agent: fence_redfish
    #     parameters: {username: fournines, ssl_secure: true}
    #     nodes:
    #       node1: {ip: 192.168.43.81, systems_uri: /redfish/v1/Systems/1}
    #       node2: {ip: 192.168.43.82, systems_uri: /redfish/v1/Systems/1}
    #       node3: {ip: 192.168.43.83, systems_uri: /redfish/v1/Systems/1}
    #     secrets: {password: bmc}          # given once: FOURNINES_SECRET_FENCING_BMC=... fournines apply
    #   - agent: fence_apc                  # tried where the BMC does not answer, as when its power is gone too
    #     level: 2
    #     parameters: {ip: 192.168.43.90, username: fournines}
    #     nodes: {node1: {plug: 1}, node2: {plug: 2}, node3: {plug: 3}}
    #     secrets: {password: pdu}

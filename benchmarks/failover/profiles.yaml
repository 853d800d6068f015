# Other projects' timers as overrides of ours. They come from each project's published defaults, not from a
# deployment. Everything else stays as in Fournines: the single writer, closing sessions to a server marked
# down, retrying GETs, and no VIP failback. Profiles therefore differ only in their timers and in `balance`.
#
# `values` is what the project sets. `defaults` is what it leaves at the `component defaults` below. `left
# out` lists differences that timers cannot express: for example, a VIP that Pacemaker moves in that project
# is moved by Keepalived here, which is faster. `*` matches HAProxy's listeners for APIs, the database and
# the broker, and an exact name overrides it.
#
# The cache keeps our timers in every profile, in oslo.cache and in HAProxy. The other projects give their clients
# a list of memcached servers, and lose only a part of the cache. With their timers, our single active memcached
# would be out of use for minutes. Fournines' own daemons stay on too. Both choices favour the other projects.
#
# Values that no gap depends on are not copied, so that a change between two projects restarts no service: how soon a
# pool renews its connections, which oslo.db tests before each use, and a broker's heartbeat that exceeds its clients'.

kolla-ansible:
  source: openstack/kolla-ansible 1a681814e (2026-08-19), roles haproxy-config, loadbalancer, rabbitmq, mariadb
  balance: roundrobin
  values:
    vrrp.advert_int: 1s
    vrrp.first_priority: 3          # its priorities are 3, 2 and 1: the skew is almost a second
    vrrp.priority_step: 1
    vrrp.check_interval: 2s
    vrrp.check_fall: 2
    haproxy.*.inter: 2s
    haproxy.*.fall: 5
    haproxy.*.check: 10s
    haproxy.connect: 10s
    haproxy.retries: 3
    haproxy.queue: 60s
    haproxy.api.client: 60s
    haproxy.api.server: 60s
  defaults: [haproxy.*.fastinter, haproxy.*.downinter, galera, rabbitmq, tcp, oslo, ceph, ovn]
  left out: [ProxySQL in front of Galera since 2025.1, VRRP version 2 with multicast, streams for fanout]

openstack-ansible:
  source: openstack/openstack-ansible ff0803744 (2026-07-16), haproxy_server b86fdd5, galera_server 8f4330a
  balance: leastconn
  values:
    vrrp.advert_int: 1s
    vrrp.first_priority: 150
    vrrp.priority_step: 50
    vrrp.check_interval: 5s
    vrrp.check_fall: 3
    haproxy.*.inter: 12s
    haproxy.*.fall: 3
    haproxy.*.rise: 3
    haproxy.connect: 10s
    haproxy.retries: 3
    haproxy.http_request: 5s
    haproxy.api.client: 50s
    haproxy.api.server: 50s
    tcp.retries2: 8
  defaults: [haproxy.*.fastinter, haproxy.*.downinter, haproxy.*.check, galera, rabbitmq, tcp, oslo, ceph, ovn]
  left out: [the VIP goes back to the first node, API checks are TCP only since 2026.1, gateway ping in VRRP]

tripleo:
  source: openstack/puppet-tripleo 019ec495 (2023-03) and tripleo-heat-templates 04f9e4f73
  balance: roundrobin
  values:
    haproxy.*.inter: 2s
    haproxy.*.fall: 5
    haproxy.*.check: 30s
    haproxy.database.inter: 1s
    haproxy.connect: 10s
    haproxy.retries: 3
    haproxy.api.client: 120s
    haproxy.api.server: 120s
    rabbitmq.net_ticktime: 15s
  defaults: [haproxy.*.fastinter, haproxy.*.downinter, galera, rabbitmq, tcp, oslo, ceph, ovn]
  left out: [the VIP is Pacemaker's with a token of 10 s, no redispatch, partitions ignored by RabbitMQ]

charms:
  source: charm-helpers 99980625 (2026-05), templates/haproxy.cfg; charm-rabbitmq-server 2ad1f5d
  balance: leastconn
  values:
    haproxy.connect: 9s
    haproxy.retries: 3
    haproxy.api.client: 90s
    haproxy.api.server: 90s
  defaults: [haproxy.*.inter, haproxy.*.fall, haproxy.*.check, haproxy.*.fastinter, haproxy.*.downinter, galera, rabbitmq, tcp,
             oslo, ceph, ovn]
  left out: [the VIP is Pacemaker's with a token of 3 s, checks are TCP only, InnoDB Cluster in place of Galera]

fuel:
  source: openstack/fuel-library HEAD~1 (2017-07), openstack/manifests/ha (haproxy_service, keystone, mysqld)
  balance: roundrobin
  values:
    haproxy.*.inter: 10s
    haproxy.*.fastinter: 2s
    haproxy.*.downinter: 3s
    haproxy.*.fall: 3
    haproxy.*.rise: 3
    haproxy.*.check: 10s
    haproxy.database.inter: 20s
    haproxy.connect: 10s
    haproxy.retries: 3
    haproxy.http_request: 20s
    haproxy.api.client: 60s
    haproxy.api.server: 60s
  defaults: [galera, rabbitmq, tcp, oslo, ceph, ovn]
  left out: [the VIP is Pacemaker's, quorum ignored, mirrored queues]

guide:
  source: the OpenStack High Availability Guide, lines 1918-1960 (HAProxy), Galera and RabbitMQ chapters; 240-243
          (Corosync), 683-1059 (Pacemaker)
  balance: source
  values:
    corosync.token: 10s
    corosync.consensus: 12s           # not set: Corosync takes 1.2 of the token
    corosync.token_retransmits: 10
    pacemaker.monitor_interval: 30s
    haproxy.*.inter: 2s
    haproxy.*.fall: 5
    haproxy.*.check: 10s
    haproxy.connect: 10s
    haproxy.retries: 3
    haproxy.queue: 60s
    haproxy.http_request: 10s
    haproxy.api.client: 60s
    haproxy.api.server: 60s
    oslo.messaging.retry_interval: 1s
    oslo.messaging.retry_backoff: 2s
  defaults: [haproxy.*.fastinter, haproxy.*.downinter, galera, rabbitmq, tcp, oslo, ceph, ovn]
  left out: [mirrored queues, all database members take writes, no health endpoint for Galera]

component defaults:
  haproxy.*.inter: 2s
  haproxy.*.fastinter: inter        # HAProxy uses inter for unset intervals and for the check timeout
  haproxy.*.downinter: inter
  haproxy.*.check: inter
  haproxy.*.fall: 3
  galera.suspect_timeout: 5s
  galera.inactive_timeout: 15s
  galera.keepalive_period: 1s
  galera.inactive_check_period: 500ms
  galera.join_retrans_period: 1s
  galera.install_timeout: 7500ms
  galera.peer_timeout: 3s
  rabbitmq.net_ticktime: 60s
  rabbitmq.heartbeat: 60s
  rabbitmq.aten_poll_interval: 5s
  rabbitmq.peer_user_timeout: 924s  # not set: the kernel's 15 retransmissions
  tcp.retries2: 15
  tcp.syn_retries: 6
  tcp.user_timeout: 924s
  tcp.keepalive_time: 7200s
  tcp.keepalive_interval: 75s
  tcp.keepalive_probes: 9
  oslo.db.connect_timeout: 10s
  oslo.db.recycle: 3600s
  oslo.db.max_retries: 10
  oslo.db.retry_interval: 10s
  oslo.messaging.heartbeat_timeout: 60s
  oslo.messaging.retry_backoff: 2s
  oslo.messaging.kombu_reconnect_delay: 1s
  oslo.auth.http_timeout: 60s
  ceph.osd_heartbeat_grace: 20s
  ceph.osd_heartbeat_interval: 6s
  ceph.osd_mon_report_interval: 5s
  ceph.mon_lease: 5s
  ceph.mon_election_timeout: 5s
  ceph.paxos_propose_interval: 1s
  ceph.mon_client_ping_interval: 10s
  ceph.mon_client_ping_timeout: 30s
  ceph.mon_client_hunt_interval: 3s
  ceph.objecter_timeout: 10s
  ceph.objecter_tick_interval: 5s
  ovn.bfd_min_rx: 1s

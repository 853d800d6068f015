"""RabbitMQ."""

from .outage import GITHUB, Outage

ISSUES = f"{GITHUB}/rabbitmq/rabbitmq-server/issues"
NOTES = f"{GITHUB}/rabbitmq/rabbitmq-server/blob/005bb2c7907e15edb52728c07d9b6e92d7fc652e/release-notes"
SCHEMA = "rabbit.schema of RabbitMQ 3.10"
PAUSE = "cluster_partition_handling = pause_minority\n"


def broker(more="", hosts=("ctl1", "ctl2", "ctl3"), handling=PAUSE):
    nodes = "".join(f"cluster_formation.classic_config.nodes.{number} = rabbit@{host}\n"
                    for number, host in enumerate(hosts, 1))
    return {"rabbitmq": f"{nodes}{handling}disk_free_limit.absolute = 2GB\n{more}"}


OUTAGES = (
    Outage("classic-queue-version-1", "RMQ101", "RabbitMQ 4 does not boot", f"{NOTES}/4.0.1.md",
           broker("classic_queue.default_version = <<1||2>>\n")),
    Outage("startup-delay-range", "RMQ101", "RabbitMQ 4 does not boot", f"{NOTES}/4.0.1.md",
           broker("<<cluster_formation.randomized_startup_delay_range.max = 10\n||>>")),
    Outage("mirroring-policy", "RMQ003", "After the upgrade to 4 each queue has one replica",
           f"{NOTES}/4.0.1.md",
           {**broker(), "definitions": '{"policies": [<<{"vhost": "/", "name": "ha", "pattern": ".*", '
                                       '"apply-to": "queues", "priority": 0, '
                                       '"definition": {"ha-mode": "all"}}||>>]}'}),
    Outage("small-frame-max", "RMQ102", "RabbitMQ 4.1 refuses frames below 8192 bytes", f"{NOTES}/4.1.0.md",
           broker("frame_max = <<4096||131072>>\n")),
    Outage("short-consumer-timeout", "RMQ106", "Channels of healthy consumers are closed", f"{ISSUES}/9046",
           broker("consumer_timeout = <<15000||1800000>>\n")),
    Outage("long-name-without-longname", "RMQ103",
           "A broker named with its domain does not start", f"{ISSUES}/1628",
           {"rabbitmq-env": "NODENAME=rabbit@ctl1.example.org\n<<||USE_LONGNAME=true\n>>"}),
    Outage("addresses-without-longname", "RMQ103",
           "Peers named by address are illegal, and each broker runs alone",
           f"{GITHUB}/rabbitmq/rabbitmq-peer-discovery-aws/issues/11",
           {**broker(hosts=("10.0.0.1", "10.0.0.2", "10.0.0.3")),
            "rabbitmq-env": "NODE_PORT=5672\n<<||USE_LONGNAME=true\nNODENAME=rabbit@10.0.0.1\n>>"}),
    Outage("short-name-with-longname", "RMQ103", "Peers named without a domain are illegal", f"{ISSUES}/1632",
           {**broker(), "rabbitmq-env": "NODENAME=rabbit@ctl1\n<<USE_LONGNAME=true\n||>>"}),
    Outage("automatic-node-removal", "RMQ104",
           "An absent broker is expelled, and stays a member of quorum queues",
           f"{ISSUES}/2882",
           broker("cluster_formation.peer_discovery_backend = aws\n"
                  "cluster_formation.node_cleanup.only_log_warning = <<false||true>>\n", hosts=())),
    Outage("two-brokers-pause", "RMQ002", "Maintenance of one of two brokers stops the other",
           f"{GITHUB}/crowbar/crowbar-openstack/pull/1477",
           broker("<<||cluster_formation.classic_config.nodes.3 = rabbit@ctl3\n>>", ("ctl1", "ctl2"))),
    Outage("partition-ignored", "RMQ002", "Both sides of a partition go on and differ",
           f"{GITHUB}/crowbar/crowbar-openstack/pull/1483", broker(handling=f"<<||{PAUSE}>>")),
    Outage("transient-queues-denied", "RMQ009", "The broker does not boot while a transient queue exists",
           f"{ISSUES}/12794",
           {**broker("<<deprecated_features.permit.transient_nonexcl_queues = false\n||>>"),
            "nova": "[DEFAULT]\ntransport_url = rabbit://ctl1:5672,ctl2:5672,ctl3:5672/\n"
                    "[oslo_messaging_rabbit]\nrabbit_quorum_queue = true\n"}),
    Outage("two-memory-limits", "RMQ107",
           "The absolute memory limit is ignored beside a relative one", SCHEMA,
           broker("vm_memory_high_watermark.absolute = 2GB\n"
                  "<<vm_memory_high_watermark.relative = 0.6\n||>>")),
    Outage("pause-if-all-down-without-nodes", "RMQ105", "The broker does not boot", SCHEMA,
           broker("<<||cluster_partition_handling.pause_if_all_down.nodes.1 = rabbit@ctl1\n"
                  "cluster_partition_handling.pause_if_all_down.nodes.2 = rabbit@ctl2\n>>"
                  "cluster_partition_handling.pause_if_all_down.recover = autoheal\n",
                  handling="cluster_partition_handling = pause_if_all_down\n")),
)

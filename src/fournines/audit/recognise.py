"""Recognise a file's format by its content, for files whose names do not tell it."""

from __future__ import annotations

import re

_START = 256 * 1024   # characters to inspect
_SIGNS = {kind: re.compile(pattern.replace(" ", r"[^\S\n]"), re.MULTILINE) for kind, pattern in {
    "crm-mon": r"^ *<(?:crm_mon|pacemaker-result)\b",
    "cib": r"\A\s*(?:<\?xml[^>]*>\s*)?(?:<!--(?s:.*?)-->\s*)?<(?:cib|configuration>\s*<crm_config)\b",
    "pcs": r"^(?:Pacemaker Nodes|Stonith Devices|Cluster Properties):|^ *Resource: \S+ \(class=",
    "corosync": r"^ *(?:totem|nodelist) *\{",
    "keepalived": r"^ *(?:global_defs\b|(?:vrrp_instance|vrrp_script|vrrp_sync_group|virtual_server) +\S)",
    "drbd": r"^ *(?:resource +\S+\s*\{|(?:global|common) *\{)",
    "haproxy": r"^ *(?:(?:global|defaults) *(?:#.*)?$|(?:frontend|backend|listen) +[\w.:-]+ *(?:#.*)?$"
               r"|server +\S+ +\S+:[0-9]+ +check\b)",
    "crm": r"^ *(?:crm +configure +)?(?:primitive +\S+ +\S|rsc_defaults |property +\S*[=:]|node +[0-9]+: )",
    "proxysql-yaml": r"^mysql_(?:variables|servers): *\n +[\w-]",
    "proxysql": r"^ *(?:admin_variables|mysql_variables|mysql_servers) *[=:]",
    "my-cnf": r"^ *(?:\[(?:mysqld|mariadbd?|galera|client-server)\]|!includedir )",
    "horizon": r"^(?:OPENSTACK_(?:KEYSTONE_URL|HOST|API_VERSIONS) *=|HORIZON_CONFIG\b"
               r"|from openstack_dashboard\b)",
    "ceph": r"^ *(?:fsid|mon[_\s](?:host|initial[_\s]members)) *=",
    "etcd": r"^(?:ETCD_(?:NAME|INITIAL_CLUSTER)=|initial-cluster:)",
    "sbd": r"^SBD_(?:DEVICE|WATCHDOG_[A-Z]+)=",
    "ovn": r"^(?:OVN_(?:CTL|NORTHD)_OPTS=|external_ids *: .*\bovn-remote=)",
    "oslo": r"^(?:\[(?:keystone_authtoken|oslo_[a-z_]+|api_database|fernet_tokens)\]|transport_url *=)",
    "rabbitmq-erlang": r"^[^%\n]*\{ *rabbit *,\s*\[",
    "rabbitmq-definitions": r'"rabbit(?:mq)?_version" *:',
    "rabbitmq": r"^ *(?:cluster_formation\.|cluster_partition_handling|listeners\.(?:tcp|ssl)|loopback_users"
                r"|vm_memory_high_watermark|disk_free_limit)[\w.]* *=",
    "rabbitmq-env": r"^(?:RABBITMQ_)?(?:NODENAME|USE_LONGNAME|NODE_IP_ADDRESS)=",
    "wsrep-status": r"^wsrep_cluster_status\t",
    "proc-drbd": r"\Aversion: [0-9.]+.*\(api:",
}.items()}
"""What only files of each kind contain. The first match decides."""


def kind_in(text: str) -> str:
    """The kind that ``text`` looks like; empty if there is none. Scripts that embed a file do not count."""
    if re.match(r"#! ?/", text):
        return "shell" if re.match(r".*\b(?:ba|da)?sh\b", text) else ""
    return next((kind for kind in _SIGNS if resembles(text, kind)), "")


def resembles(text: str, kind: str) -> bool:
    """Whether ``text`` has something that only files of this kind have."""
    return kind in _SIGNS and _SIGNS[kind].search(text, 0, _START) is not None


def is_recognisable(kind: str) -> bool:
    """Whether files of this kind can be told by their content."""
    return kind in _SIGNS

"""How OpenStack's daemons log, on controllers and computes alike.

The units name the logging configuration, so manage commands that share a daemon's file still print as usual.
"""

from __future__ import annotations

from collections.abc import Mapping

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster
from fournines.formats import systemd
from fournines.formats.document import notice

HANDLER, REQUEST_LOG = "/usr/lib/fournines/service_log.py", "/usr/lib/fournines/request_log.py"
# oslo.log ignores these with log_config_append.
_OPERATORS_CHOICES = frozenset((
    "log_config_append", "log_date_format", "log_dir", "log_file", "publish_errors", "rate_limit_burst",
    "use_journal", "use_json", "use_stderr", "use_syslog"))
# In 30 s, and more than a service can write. journald ignores a unit's 0, and its default is 10,000.
_BURST = 1_000_000


def logs_requests(cluster: Cluster, service: str) -> bool:
    """Whether Fournines logs the requests of that service's APIs."""
    release = cluster.platform.release
    return release.environment is not None and service in release.projects and service not in release.own_logs


def has_handler(cluster: Cluster, service: str) -> bool:
    """Whether its daemons log through ``HANDLER``. They do not if ``config`` says where they log."""
    options = (*cluster.config, *(option for node in cluster.nodes for option in node.config))
    is_chosen = any(option.service == service and option.name in _OPERATORS_CHOICES for option in options)
    return logs_requests(cluster, service) and not is_chosen


def config_path(service: str) -> str:
    """Its ``log_config_append``."""
    return f"/etc/fournines/{service}-logging.ini"


def files(cluster: Cluster, service: str) -> tuple[NodeFile, ...]:
    """What its daemons read when they start. Python evaluates ``class``, which needs no search path."""
    if not has_handler(cluster, service):
        return ()
    return (script("openstack", HANDLER, 0o644), NodeFile(config_path(service), f"""{notice()}\
[loggers]
keys = root

[handlers]
keys = journal

[formatters]
keys = context

[logger_root]
handlers = journal

[handler_journal]
class = __import__("runpy").run_path("{HANDLER}")["JournalHandler"]
args = ("{service}",)
formatter = context

[formatter_context]
class = oslo_log.formatters.ContextFormatter
datefmt = %Y-%m-%d %H:%M:%S
""".encode()))


def paths(cluster: Cluster, service: str) -> tuple[str, ...]:
    """Those of ``files``."""
    return tuple(file.path for file in files(cluster, service))


def with_logging(cluster: Cluster, service: str,
                 section: Mapping[str, systemd.Value]) -> Mapping[str, systemd.Value]:
    """The section Service of one of its units, with what its logging needs."""
    if not logs_requests(cluster, service):
        return section
    own = section.get("Environment", ())
    variables = [*own] if isinstance(own, list | tuple) else [str(own)]
    if has_handler(cluster, service):
        variables.append(f"OS_DEFAULT__LOG_CONFIG_APPEND={config_path(service)}")
    return {**section, "Environment": variables, "LogRateLimitBurst": _BURST}

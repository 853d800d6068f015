"""Missing and unfitting limits are found in each notation, and reported only as surely as the files show."""

from __future__ import annotations

import pytest

from fournines.audit.formats import kind_of
from fournines.audit.parsers import crontab
from fournines.audit.rule import RULES
from fournines.audit.views.fix_view import fixes_text
from fournines.findings import Severity

from .faults.bounds import GALERA, POOLS, ROTATE, SEGMENTS, STREAMS, VRRP, definitions
from .planting import cloud
from .test_dependencies import severities
from .test_fixing import corrected

ERROR, WARNING, NOTE = [Severity.ERROR], [Severity.WARNING], [Severity.INFO]


@pytest.mark.parametrize(("options", "expected"), [
    ("expire_logs_days = 0", []),
    ("log_bin = a\nexpire_logs_days = 0.0", WARNING),
    ("log_bin = a\nexpire_logs_days = 0.5", []),
    ("log_bin = a\nexpire_logs_days = 9\nbinlog_expire_logs_seconds = 0", WARNING),
    ("log_bin = a\nexpire_logs_days = 0\nbinlog_expire_logs_seconds = 600", []),
    ("log_bin = a\nexpire_logs_days = 0\nmax-binlog-total-size = 20G", []),
    ("log_bin = a\nskip-log-bin", []),
    ("log_bin = a\n!includedir /etc/my.cnf.d", NOTE),
    ("log_bin = a\npxc_strict_mode = ENFORCING", []),
    ("log_bin = a\npxc_strict_mode = ENFORCING\nbinlog_expire_logs_seconds = 0", WARNING),
])
def test_a_binary_log_needs_an_effective_limit(options, expected):
    assert severities("DEP007", {"my.cnf": f"[mysqld]\n{options}\n"}) == expected


@pytest.mark.parametrize(("options", "expected"), [
    ("", NOTE),   # it may be either program
    ("mysqlx-bind-address = 127.0.0.1", []),
    ("innodb_redo_log_capacity = 2G", []),
    ("loose-mysqlx = OFF", NOTE),
    ("mysqlx = OFF\nbinlog_expire_logs_seconds = 0", WARNING),
    ("mysqlx = OFF\nexpire_logs_days = 0", WARNING),
    ("mysqlx = OFF\nbinlog_expire_logs_seconds = 600\nexpire_logs_days = 0", []),
    ("wsrep_sst_method = mariabackup", WARNING),
    ("[mariadb-10.11]", WARNING),
])
def test_only_mysql_8_expires_its_binary_log_by_default(options, expected):
    assert severities("DEP007", {"my.cnf": f"[mysqld]\nlog_bin = a\n{options}\n"}) == expected


@pytest.mark.parametrize(("package", "expected"), [
    ("ii  mysql-server-8.0  8.0.39-0ubuntu0.22.04.1", []),
    ("mysql-community-server-8.4.2-1.el9.x86_64", []),
    ("mysql-community-server-5.7.44-1.el7.x86_64", WARNING),
    ("ii  mariadb-server  1:10.11.6-0+deb12u1", WARNING),
    ("ii  mysql-client  8.0.39-0ubuntu0.22.04.1", NOTE),
])
def test_the_installed_package_tells_the_default_expiry(package, expected):
    assert severities("DEP007", {"my.cnf": "[mysqld]\nlog_bin = a\n", "packages": f"{package}\n"}) == expected


def test_a_file_in_a_directory_of_mariadb_has_no_default_expiry():
    assert severities("DEP007", {"galera.cnf": "[mysqld]\nlog_bin = a\n"}) == WARNING


def test_a_limit_on_one_member_does_not_count_for_another():
    logging = "[mariadb]\nlog_bin = a\n"
    files = {"my.cnf": f"{logging}expire_logs_days = 3\n", "db2 my.cnf": logging}
    assert severities("DEP007", files) == WARNING


@pytest.mark.parametrize(("broker", "expected"), [
    ({}, NOTE * 2),   # its policies are unknown
    ({"mq1 definitions": SEGMENTS}, WARNING),
    ({"mq1 definitions": definitions({"max-length-bytes": 10**9})}, WARNING),
    ({"mq1 definitions": definitions({"max-length-bytes": 10**9}, "quorum_queues")}, WARNING * 2),
])
def test_a_policy_may_bound_the_streams_of_a_service(broker, expected):
    nova = f"{STREAMS}\nrabbit_transient_queues_ttl = 0\n"
    assert severities("DEP007", {"nova": nova, **broker}) == expected


def test_streams_have_a_maximum_age_without_a_policy():
    """oslo.messaging declares them with x-max-age, so only the segment size is missing."""
    (hit,) = RULES["DEP007"].detect(cloud({"nova": f"{STREAMS}\n", "definitions": '{"policies": []}\n'}))
    assert hit.what.endswith("stream-max-segment-size-bytes is not set")
    assert "their maximum age is rabbit_transient_queues_ttl" in hit.fix


def test_a_service_without_streams_needs_no_policy():
    assert not severities("DEP007", {"nova": STREAMS.replace("true", "false"), "cinder": "[DEFAULT]\n"})


@pytest.mark.parametrize(("line", "expected"), [
    ("TimeoutStartSec=899", WARNING), ("TimeoutStartSec=1min 30s", WARNING), ("TimeoutSec=300", WARNING),
    ("TimeoutStartSec=14m60s", []), ("TimeoutStartSec=2 h", []), ("TimeoutStartSec=0", []),
    ("TimeoutStartSec=soon", []), ("TimeoutStopSec=10", []), ("TimeoutStartSec=60\nTimeoutSec=0", []),
])
def test_each_notation_of_the_start_timeout(line, expected):
    assert severities("GAL110", {"my.cnf": GALERA, "mysql-unit": f"[Service]\n{line}\n"}) == expected


def test_a_short_start_timeout_is_reported_for_the_crash_recovery():
    """Current versions of MariaDB extend the timeout during a state transfer."""
    files = cloud({"my.cnf": GALERA, "mysql-unit": "[Service]\nTimeoutStartSec=90\n"})
    (hit,) = RULES["GAL110"].detect(files)
    always, _, on_old_versions = hit.what.partition("before 10.4.12")
    assert "crash recovery" in always
    assert "state transfer" not in always
    assert "state transfer" in on_old_versions


def test_the_start_timeout_is_that_of_a_members_last_drop_in():
    short = {"mysql-unit": "[Service]\nTimeoutStartSec=60\n"}
    assert not severities("GAL110", {"mysql-override": "[Service]\nTimeoutStartSec=1h\n", "my.cnf": GALERA,
                                     **short})
    assert not severities("GAL110", {"my.cnf": "[mysqld]\nport = 3306\n", **short})
    assert not severities("GAL110", {"db2 my.cnf": GALERA, **short})


def test_each_instance_needs_its_own_garp_refresh_unless_its_mac_moves():
    repeating = VRRP.format("\n garp_master_refresh 5").replace("api", "other")
    assert severities("KAD110", {"keepalived": repeating + VRRP.format("")}) == NOTE
    assert not severities("KAD110", {"keepalived": VRRP.format("\n use_vmac")})


@pytest.mark.parametrize(("when", "runs"), [
    ("@hourly", 366 * 24), ("*/20 1-5/2,23 * * *", 366 * 12), ("0 0 * * 7", 52), ("0 0 * FEB mon-fri", 21),
    ("0 0 13 * 5", 62), ("0 0 */2 jan 1", 3), ("@reboot", 0), ("#0 0 * * *", 0), ("60 * * * *", 0),
    ("*/0 * * * *", 0), ("MAILTO = a b c", 0),
])
def test_how_often_a_job_runs_in_a_leap_year(when, runs):
    assert len(crontab.times_s(job.schedule for job in crontab.parse(f"{when} root true\n").jobs)) == runs


def test_only_files_that_cron_reads_are_crontabs():
    assert [kind_of(f"/etc/{path}") for path in ("crontab", "kolla/keystone-fernet/crontab",
                                                 "cron.d/keystone.dpkg-old")] == ["crontab", "crontab", ""]


@pytest.mark.parametrize(("files", "expected"), [
    ({}, []),
    ({"cron": f"@weekly {ROTATE}"}, []),
    ({"cron": f"@weekly {ROTATE}* * * * * root keystone-manage trust_flush\n"}, []),
    ({"cron": f"@hourly {ROTATE}"}, NOTE),   # tokens live for an hour
    ({"cron": f"@hourly {ROTATE}", "nova": "[service_user]\nsend_service_user_token = true\n"}, WARNING),
    ({"cron": "0,59 3 * * 0 root /usr/bin/fernet-rotate.sh\n"}, ERROR),
    ({"cron": f"0 3 * * 0 {ROTATE}", "ctl2 cron": f"30 3 * * 0 {ROTATE}"}, ERROR),
])
def test_the_default_number_of_keys_against_the_rotations_of_all_nodes(files, expected):
    assert severities("KEY002", {"keystone": "[token]\nprovider = fernet\n", **files}) == expected


@pytest.mark.parametrize(("bind", "host", "second", "expected"), [
    ("10.0.0.100:3306", "10.0.0.100", "maxconn 30 backup", WARNING),
    ("10.0.0.100:3306", "10.0.0.100", "maxconn 30", []),
    ("10.0.0.100:3306", "10.0.0.100", "", []),
    ("10.0.0.100:3306", "db.example.org", "maxconn 30 backup", WARNING),
    ("10.0.0.100:3306", "10.0.0.200", "maxconn 30 backup", []),
    ("10.0.0.100:3307", "10.0.0.100", "maxconn 30 backup", []),
    (":3306", "10.0.0.2", "maxconn 30 backup", []),
    ("127.0.0.1:3306", "127.0.0.1", "maxconn 30 backup", WARNING),
])
def test_only_the_pools_that_pass_through_a_proxy_count(bind, host, second, expected):
    """Eight workers keep 40 connections."""
    proxy = f"listen db\n bind {bind}\n server a 10.0.0.1:3306 maxconn 30\n server b 10.0.0.2:3306 {second}\n"
    assert severities("HAP115", {"haproxy": proxy, "neutron": POOLS.replace("10.0.0.100", host)}) == expected


@pytest.mark.parametrize(("files", "added"), [
    ({"my.cnf": "[mysqld]\nlog_bin\nbinlog-expire-logs-seconds=0\n"}, "+binlog-expire-logs-seconds=864000"),
    ({"keepalived": VRRP.format("")}, "+ garp_master_refresh 60"),
    ({"my.cnf": GALERA, "mysql-unit": "[Service]\nTimeoutStartSec=1min 30s\n"}, "+TimeoutStartSec=infinity"),
    ({"keystone": "[fernet_tokens]\nmax_active_keys = 3\n", "cron": f"@daily {ROTATE}"},
     "+max_active_keys = 5"),
])
def test_the_fix_writes_a_limit_that_fits(files, added):
    assert added in fixes_text(corrected(files)).split("\n")


def test_the_fix_leaves_the_stop_timeout_alone():
    said = corrected({"my.cnf": GALERA, "mysql-unit": "[Service]\nTimeoutSec=60\n"})
    assert "GAL110" in {verdict.rule.id for verdict in said.by_hand}

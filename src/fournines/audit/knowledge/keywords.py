"""The keywords that HAProxy, DRBD and MariaDB accept, and those that HAProxy has removed.

Sources: HAProxy's configuration manual and ``haproxy -c`` of 2.6; ``drbdsetup xml-help`` of drbd-utils 9.22;
``mariadbd --help --verbose`` of 10.11. Some keywords of older and newer releases are included. The lists are
not complete, so only a near miss of a listed keyword counts as a mistake.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


HAPROXY_PROXY = _words("""
    acl backlog balance bind capture clitcpka-cnt clitcpka-idle clitcpka-intvl compression cookie crt declare
    default default-server default_backend description disabled dispatch email-alert enabled error-log-format
    errorfile errorfiles errorloc errorloc302 errorloc303 external-check filter force-persist fullconn guid
    hash-balance-factor hash-preserve-affinity hash-type http-after-response http-check http-error
    http-request http-response http-reuse http-send-name-header id ignore-persist dynamic-cookie-key
    load-server-state-from-file log log-format log-format-sd log-steps log-tag max-keep-alive-queue
    max-session-srv-conns maxconn mode monitor monitor-uri no option persist quic-initial rate-limit redirect
    retries retry-on server server-state-file-name server-template source srvtcpka-cnt srvtcpka-idle
    srvtcpka-intvl ssl-f-use stats stick stick-table tcp-check tcp-request tcp-response timeout transparent
    unique-id-format unique-id-header use-fcgi-app use-server use_backend""")
HAPROXY_OPTIONS = _words("""
    abortonclose accept-invalid-http-request accept-invalid-http-response allbackups checkcache clitcpka
    accept-unsafe-violations-in-http-request accept-unsafe-violations-in-http-response contstats
    disable-h2-upgrade dontlog-normal dontlognull external-check forwarded forwardfor
    h1-case-adjust-bogus-client h1-case-adjust-bogus-server http-buffer-request http-drop-request-trailers
    http-drop-response-trailers http-ignore-probes http-keep-alive http-no-delay http-pretend-keepalive
    http-restrict-req-hdr-names http-server-close http-use-proxy-header httpchk httpclose httplog httpslog
    idle-close-on-response independent-streams independant-streams ldap-check log-health-checks
    log-separate-errors logasap mysql-check nolinger originalto persist pgsql-check prefer-last-server
    redis-check redispatch smtpchk socket-stats splice-auto splice-request splice-response spop-check srvtcpka
    ssl-hello-chk tcp-check tcp-smart-accept tcp-smart-connect tcpka tcplog transparent""")
HAPROXY_TIMEOUTS = _words("""
    check client client-fin client-hs connect http-keep-alive http-request queue server server-fin tarpit
    tunnel""")
HAPROXY_SERVER = _words("""
    agent-check backup check check-ssl disabled downinter enabled fastinter inter maxconn no-backup no-check
    minconn on-marked-down on-marked-up send-proxy send-proxy-v2 slowstart verify weight cookie resolvers""")
HAPROXY_GLOBAL = _words("""
    chroot daemon group maxconn master-worker nbthread pidfile spread-checks stats ulimit-n""")

_REQUEST, _RESPONSE = "an http-request rule", "an http-response rule"
HAPROXY_REMOVED: Mapping[str, tuple[str, str]] = {
    "appsession": ("1.6", "a stick-table"), "option forceclose": ("2.0", "option httpclose"),
    "contimeout": ("2.1", "timeout connect"), "clitimeout": ("2.1", "timeout client"),
    "srvtimeout": ("2.1", "timeout server"), "timeout contimeout": ("2.1", "timeout connect"),
    "timeout clitimeout": ("2.1", "timeout client"), "timeout srvtimeout": ("2.1", "timeout server"),
    "redispatch": ("2.1", "option redispatch"), "redisp": ("2.1", "option redispatch"),
    "block": ("2.1", "http-request deny"), "option http-tunnel": ("2.1", ""),
    **{f"req{case}{verb}": ("2.1", _REQUEST) for case in ("", "i")
       for verb in ("add", "allow", "del", "deny", "pass", "rep", "tarpit")},
    **{f"rsp{case}{verb}": ("2.1", _RESPONSE) for case in ("", "i")
       for verb in ("add", "del", "deny", "rep")},
    "monitor-net": ("2.3", "http-request return"), "mode health": ("2.3", "http-request return"),
    "grace": ("2.5", "grace in the global section"), "option http_proxy": ("2.5", ""),
    "option http-use-htx": ("2.5", ""), "bind-process": ("2.7", "thread on the bind line"),
}
"""Keyword of a proxy -> (the first version that refuses it, its replacement)."""
HAPROXY_REMOVED_GLOBAL: Mapping[str, tuple[str, str]] = {
    "debug": ("2.3", "the command line option -d"), "nbproc": ("2.5", "nbthread"),
    "tune.chksize": ("2.5", "tune.bufsize")}

DRBD = _words("""
    address after-resync-target after-sb-0pri after-sb-1pri after-sb-2pri al-extents al-updates
    allow-remote-read allow-two-primaries always-asbp auto-promote auto-promote-timeout before-resync-source
    before-resync-target c-delay-target c-fill-target c-max-rate c-min-rate c-plan-ahead congestion-extents
    congestion-fill connect-int cpu-mask cram-hmac-alg csums-alg data-integrity-alg degr-wfc-timeout device
    disk-barrier disk-drain disk-flushes disk-timeout fence-peer fencing initial-split-brain ko-count
    local-io-error max-buffers max-epoch-size md-flushes meta-disk node-id on-congestion on-io-error
    on-no-data-accessible on-no-quorum out-of-sync outdated-wfc-timeout ping-int ping-timeout pri-lost
    pri-lost-after-sb pri-on-incon-degr protocol quorum quorum-lost rcvbuf-size read-balancing resync-after
    resync-rate rr-conflict shared-secret sndbuf-size split-brain timeout unfence-peer usage-count verify-alg
    wfc-timeout""")

WSREP = frozenset(f"wsrep_{name}" for name in _words("""
    auto_increment_control causal_reads certify_nonpk cluster_address cluster_name data_home_dir dirty_reads
    gtid_domain_id gtid_mode log_conflicts max_ws_rows max_ws_size node_address node_incoming_address
    node_name notify_cmd provider provider_options retry_autocommit slave_threads sst_auth sst_donor
    sst_method sst_receive_address sync_wait"""))


@lru_cache(maxsize=1024)
def misspelling_of(word: str, known: frozenset[str]) -> str:
    """The known word that differs from ``word`` by one letter or one swap; empty if there is none."""
    if word in known or len(word) < 4:
        return ""
    return next((each for each in sorted(known) if _one_edit(word, each)), "")


def _one_edit(one: str, other: str) -> bool:
    same = next((number for number, (a, b) in enumerate(zip(one, other, strict=False)) if a != b),
                min(len(one), len(other)))
    one, other = one[same:], other[same:]
    return (one[1:] in (other, other[1:]) or one == other[1:]
            or (one[:2] == other[1::-1] and one[2:] == other[2:]))

"""The settings of the monitoring layer in the cluster file."""

from __future__ import annotations

import re
from dataclasses import dataclass

from fournines.cluster.changes.impact import REMOVED, Harmless, disruptive
from fournines.cluster.notation import Wrong, shown

_HOST = r"[A-Za-z0-9][A-Za-z0-9.-]*"
_ADDRESS = rf"[A-Za-z0-9._+-]+@{_HOST}"
_WEBHOOK = rf"https?://{_HOST}(?::([0-9]{{1,5}}))?(?:[/?][A-Za-z0-9._~%/?&=:+,@!-]*)?"
MAIL_SECRET = "monitoring.mail"   # noqa: S105 - its name in the secret store


def _is_server(pattern: str, text: str) -> bool:
    found = re.fullmatch(pattern, text)
    return found is not None and 0 < int(found[1] or 1) < 65536


@dataclass(frozen=True, slots=True)
class Mail:
    """Alerts by mail.

    to: the recipients. sender: the address that they come from. server: HOST:PORT of the SMTP server. user:
    the account there, if it needs one, whose password is the secret monitoring.mail. tls: require TLS."""

    to: Harmless[tuple[str, ...]]
    sender: Harmless[str]
    server: Harmless[str]
    user: Harmless[str] = ""
    tls: Harmless[bool] = True

    def __post_init__(self) -> None:
        if not self.to:
            raise Wrong("has no address under to", "write to: [oncall@example.org]")
        for address in (*self.to, self.sender):
            if not re.fullmatch(_ADDRESS, address):
                raise Wrong(f"has the address {shown(address)}", "write one such as oncall@example.org")
        if not _is_server(rf"{_HOST}:([0-9]{{1,5}})", self.server):
            raise Wrong(f"has server {shown(self.server)}", "write HOST:PORT, such as mail.example.org:587")
        if self.user and not self.tls:
            raise Wrong("would send the password of user without TLS", "remove tls: false")


@dataclass(frozen=True, slots=True)
class MonitoringSpec:
    """Prometheus and Alertmanager on each controller, and exporters on all nodes.

    mail: where alerts go by mail. webhooks: the URLs to which Alertmanager posts them. keep_days: how long
    metrics are kept. keep_gib: the most space that they take on each controller."""

    CHANGES = disruptive("its daemons run on, unmanaged", "disable prometheus*.service on the nodes", REMOVED)

    mail: Harmless[Mail | None] = None
    webhooks: Harmless[tuple[str, ...]] = ()
    keep_days: Harmless[int] = 30
    keep_gib: Harmless[int] = 10

    def __post_init__(self) -> None:
        if not all(_is_server(_WEBHOOK, url) for url in self.webhooks):   # not shown: it may have a token
            raise Wrong("has a webhook that is not a plain URL",
                        "write one such as https://alerts.example.org/hook, without a user or password")
        for key, value in (("keep_days", self.keep_days), ("keep_gib", self.keep_gib)):
            if not 1 <= value <= 3650:
                raise Wrong(f"has {key} {value}", "write 1 to 3650")

"""The log handler of OpenStack's daemons. oslo.log loads it through its option ``log_config_append``.

It gives each line the journal's priority for its level, and masks what looks like a secret. oslo.log's own
journal handler masks nothing. It also lets a file turn debug logging on, because oslo.log reads ``debug``
again only on SIGHUP, which stops the workers.

Installed as /usr/lib/fournines/service_log.py.
"""

from __future__ import annotations

import logging
import os
import re
import time
from typing import Any

MASK = "********"
# By the lowest level that has it.
_PRIORITIES = {logging.CRITICAL: 2, logging.ERROR: 3, logging.WARNING: 4, logging.INFO: 6, logging.NOTSET: 7}
_NAME = (r"(?:password|passwd|passphrase|passcode|admin_?pass|secret|token|signature|_sig|blob|user_data"
         r"|keyring|(?:private|secret|encryption)_key)")
_ASSIGNMENT = r"""(?:\\*["'][ \t]*:|[ \t]*=)[ \t]*"""
_VALUE = r"""(?:[ub]?"(?:[^"\\\n]|\\.)*"?|[ub]?'(?:[^'\\\n]|\\.)*'?|\\+"[^"\n]*"?|[^\s&{\[][^\s&]*)"""
# The first group of each is what stays.
_SECRETS = (re.compile(f"({_NAME}{_ASSIGNMENT}){_VALUE}", re.IGNORECASE),
            # A list may span lines, and a validator's message repeats the value. So the rest goes too.
            re.compile(rf"({_NAME}{_ASSIGNMENT})\[.*", re.IGNORECASE | re.DOTALL),
            re.compile(rf"(Invalid input for field\S* \S{{0,200}}{_NAME}\W*).*", re.IGNORECASE | re.DOTALL),
            re.compile(r"()gAAAAA[\w-]{20,}"),   # a Fernet token
            re.compile(r"()\bAQ[A-Za-z0-9+/]{36}=="),   # a key of Ceph
            re.compile(r"(://)[^/\s]+(?=@)"),   # the login in a URL
            re.compile(r"(/os-console-auth-tokens/|token%3D)[\w-]+"))


def without_secrets(text: str) -> str:
    """The text without tokens, and without the values of options and fields that are named like secrets."""
    for pattern in _SECRETS:
        text = pattern.sub(rf"\1{MASK}", text)
    return text


def debug_file(service: str) -> str:
    """The service logs its debug messages until that file's modification time."""
    return f"/run/fournines-debug-{service}"


def _is_in_future(path: str) -> bool:
    try:
        return os.stat(path).st_mtime > time.time()
    except OSError:
        return False


def allow_debugging(service: str, path: str) -> None:
    """Let that file turn on the debug messages of the service's own package. Those of libraries stay off,
    because they have whole requests and messages.

    The file is read when there is such a message. A thread that watched it would not survive a fork."""
    is_enabled_for = logging.Logger.isEnabledFor

    def is_enabled_or_debugged(self: logging.Logger, level: int) -> bool:
        if is_enabled_for(self, level):
            return True
        is_own = level == logging.DEBUG and self.name.partition(".")[0] == service
        return is_own and is_enabled_for(self, logging.INFO) and _is_in_future(path)

    logging.Logger.isEnabledFor = is_enabled_or_debugged  # type: ignore[method-assign]


class JournalHandler(logging.StreamHandler):  # type: ignore[type-arg]
    """Writes to standard error. journald takes the prefix of each line as its priority."""

    def __init__(self, service: str) -> None:
        super().__init__()
        allow_debugging(service, debug_file(service))

    def setFormatter(self, fmt: Any) -> None:
        """Also set the configured levels, which oslo.log omits with ``log_config_append``. Its formatter
        knows the service's options."""
        super().setFormatter(fmt)
        logging.getLogger().setLevel(logging.DEBUG if fmt.conf.debug else logging.INFO)
        for pair in fmt.conf.default_log_levels:
            name, _, level = pair.partition("=")
            logging.getLogger(name).setLevel(int(level) if level.isdigit() else level)

    def format(self, record: logging.LogRecord) -> str:
        priority = next(each for level, each in _PRIORITIES.items() if record.levelno >= level)
        lines = without_secrets(super().format(record)).splitlines()
        return "\n".join(f"<{priority}>{line}" for line in lines)

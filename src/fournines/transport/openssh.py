"""The user's OpenSSH files: configuration, ``Host`` entries and known host keys."""

from __future__ import annotations

import getpass
import hashlib
import os
import re
import shlex
import socket
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import lru_cache
from pathlib import Path
from typing import Any, TypeAlias, cast
from urllib.parse import unquote

import asyncssh

from fournines.cluster.topology import Reach
from fournines.errors import Unreachable

Options: TypeAlias = asyncssh.SSHClientConnectionOptions

_JUMP = re.compile(r"(?P<uri>ssh://)?(?:(?P<user>[^/]+)@)?(?P<host>\w[\w.-]*|\[[\w:.%]+\])"
                   r"(?::(?P<port>[0-9]{1,5}))?/?")
_TOKEN = re.compile(r"%(.)|\$\{(\w+)\}")
_OPTION = re.compile(r"\s*(\w+)[\s=]+(.*)")


@dataclass(frozen=True, slots=True)
class SshFiles:
    """The paths of the OpenSSH files. Missing files are skipped."""

    configs: tuple[Path, ...]
    """In order of precedence."""
    user_known: tuple[Path, ...]
    """The known hosts, unless UserKnownHostsFile replaces them."""
    global_known: tuple[Path, ...] = ()
    """Further known hosts, unless GlobalKnownHostsFile replaces them."""

    @classmethod
    def of_operator(cls) -> SshFiles:
        """The files that ``ssh`` would read for the user who runs this."""
        own, system = Path("~/.ssh").expanduser(), Path("/etc/ssh")
        return cls(_readable((own / "config", system / "ssh_config")),
                   (own / "known_hosts", own / "known_hosts2"),
                   (system / "ssh_known_hosts", system / "ssh_known_hosts2"))

    def read(self, reach: Reach) -> Options:
        """The configuration for a host, without loading keys. Raises ValueError or OSError."""
        return Options(host=reach.host, port=reach.port or (), username=reach.user or (),
                       config=list(self.configs), client_keys=None)

    def known_hosts(self, node: str, options: Options) -> asyncssh.SSHKnownHosts:
        """The trusted host keys. Raises ``Unreachable`` if the configuration leaves no file for them."""
        own, system = (_setting(options, f"{kind}KnownHostsFile") for kind in ("User", "Global"))
        if own == [] and not system:
            raise Unreachable(node, "the OpenSSH configuration turns host key checking off for "
                                    f"{options.orig_host}",
                              hint="remove 'UserKnownHostsFile none': host keys must be verified")
        files = _readable((
            *(self.user_known if own is None else (_path(_expanded(name, options)) for name in own)),
            *(self.global_known if system is None else map(_path, system))))
        try:
            return _parse_known_hosts(tuple(file.read_text(errors="replace") for file in files))
        except OSError as problem:
            raise Unreachable(node, f"the known hosts cannot be read: {problem}",
                              hint=f"correct {', '.join(map(str, files))}") from None


def identities(options: Options) -> dict[str, Any]:
    """Arguments for ``asyncssh.connect`` that skip missing key files, as ``ssh`` does.

    If only the public half of a key exists, the agent may have the private one.
    """
    keys = [_path(name) for name in _setting(options, "IdentityFile") or ()]
    private = [key for key in _readable(keys) if key.suffix != ".pub"]
    certificates = [_path(name) for name in _setting(options, "CertificateFile") or ()]
    if private == keys and list(_readable(certificates)) == certificates:
        return {}
    arguments: dict[str, Any] = {"client_keys": private, "client_certs": list(_readable(certificates)),
                                 "ignore_encrypted": True}
    if keys and options.config.get("IdentitiesOnly"):
        offered = [file for key in keys for file in _readable((key, Path(f"{key}.pub")))[:1]]
        public = [file for file in offered if file not in private]
        # asyncssh skips public keys in client_keys here, and takes an empty list for "the default keys".
        arguments |= {"client_keys": [*private, *public] or None, "agent_identities": offered or None}
    return arguments


def jump_hosts(options: Options) -> list[Reach]:
    """The hosts of ``ProxyJump``, each ``[ssh://][USER@]HOST[:PORT]``. Raises ValueError."""
    hops = []
    for text in options.tunnel.split(",") if isinstance(options.tunnel, str) else ():
        found = _JUMP.fullmatch(text)
        if found is None or int(found["port"] or 0) > 65535:
            raise ValueError(f"ProxyJump {text} is not [USER@]HOST[:PORT] or an ssh:// URI")
        user = unquote(found["user"] or "") if found["uri"] else found["user"] or ""
        hops.append(Reach(found["host"].strip("[]"), user, int(found["port"] or 0)))
    return hops


def _setting(options: Options, keyword: str) -> list[str] | None:
    """A list of file names, which is empty for ``none``. None if the keyword is not set."""
    return cast("list[str] | None", options.config.get(keyword))


def _path(name: str) -> Path:
    return Path(os.path.expanduser(name))   # Path.expanduser raises for an unknown user


def _expanded(name: str, options: Options) -> str:
    """Expand the tokens and environment variables of ssh_config(5). Raises ValueError."""
    local = socket.gethostname()
    connection = f"{local}{options.host}{options.port}{options.username}".encode()
    tokens = {"%": "%", "C": hashlib.sha1(connection, usedforsecurity=False).hexdigest(), "d": Path.home(),
              "h": options.host, "i": os.getuid(), "k": options.host_key_alias or options.orig_host,
              "L": local.partition(".")[0], "l": local, "n": options.orig_host, "p": options.port,
              "r": options.username, "u": getpass.getuser()}
    try:
        return _TOKEN.sub(lambda found: str(tokens[found[1]]) if found[1] else os.environ[found[2]], name)
    except KeyError as unknown:
        raise ValueError(f"UserKnownHostsFile {name} has the unknown token or variable {unknown}") from None


def _readable(files: Iterable[Path]) -> tuple[Path, ...]:
    return tuple(file for file in files if os.path.isfile(file))


@lru_cache(maxsize=8)
def _parse_known_hosts(contents: tuple[str, ...]) -> asyncssh.SSHKnownHosts:
    """Like ``ssh``, skip malformed lines. Cached, because each connection would parse all nodes' keys."""
    known = asyncssh.SSHKnownHosts()
    for line in "\n".join(contents).splitlines():
        with suppress(ValueError):
            known.load(line)
    return known


class HostLines:
    """The hosts that ``Host`` lines name, literally or by a pattern other than ``*``."""

    def __init__(self, configs: Iterable[Path]) -> None:
        self._literal: set[str] = set()
        self._patterns: list[list[str]] = []
        for words in _host_lines(configs):
            if any(sign in word for word in words for sign in "*?[!"):
                self._patterns.append(words)
            else:
                self._literal.update(words)

    def __contains__(self, name: str) -> bool:
        return name in self._literal or any(_matches(name, patterns) for patterns in self._patterns)


def _matches(name: str, patterns: list[str]) -> bool:
    included = [pattern for pattern in patterns if not pattern.startswith("!") and pattern != "*"]
    excluded = [pattern[1:] for pattern in patterns if pattern.startswith("!")]
    return (any(fnmatchcase(name, pattern) for pattern in included)
            and not any(fnmatchcase(name, pattern) for pattern in excluded))


def _host_lines(configs: Iterable[Path], depth: int = 0) -> Iterator[list[str]]:
    for config in configs:
        for line in config.read_text(errors="replace").splitlines():
            option = _OPTION.fullmatch(line)
            if option is None:
                continue
            keyword = option[1].lower()
            if keyword == "host":
                yield _words(option[2])
            elif keyword == "include" and depth < 16:   # as deep as OpenSSH goes
                yield from _host_lines(_included(config, _words(option[2])), depth + 1)


def _words(text: str) -> list[str]:
    try:
        return shlex.split(text)
    except ValueError:   # an open quote: ssh itself will complain about the file
        return []


def _included(config: Path, patterns: list[str]) -> tuple[Path, ...]:
    """ssh_config(5), Include: relative to ~/.ssh, or to /etc/ssh from the system's file."""
    found: list[Path] = []
    for pattern in patterns:
        path = Path(pattern).expanduser()
        base = Path(path.anchor) if path.is_absolute() else config.parent
        found += sorted(base.glob(str(path.relative_to(base)) if path.is_absolute() else pattern))
    return _readable(found)

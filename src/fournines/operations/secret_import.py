"""Import existing passwords and keys into a cluster's secret store. No message shows a value."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from fournines.bounded import read_limited, read_text
from fournines.cluster.document import Data, Document, read_document
from fournines.cluster.fernet import FernetKeys
from fournines.cluster.needs import LAB_SWITCHES, SecretKind, SecretNeed
from fournines.cluster.notation import Wrong, one_line
from fournines.cluster.wording import proposal
from fournines.engine.compile import exchange
from fournines.engine.journal import last_run
from fournines.engine.lock import only_one
from fournines.errors import Refused, SecretsError, Unwritable
from fournines.layers import LAYERS
from fournines.limits import YAML_BYTES
from fournines.operations.context import Opened

NEW, SAME, REPLACED = "new", "unchanged", "replaced"

_KINDS = (SecretKind.PASSWORD, SecretKind.ERLANG_COOKIE, SecretKind.FERNET_KEYS, SecretKind.GIVEN)
_SEEDS = ("host.owner", "ceph.fsid", "compute.migration")   # other values are derived from these
# A secret's name, and its key in kolla-ansible's passwords.yml.
_KOLLA = (
    (r"api\.admin", "keystone_admin_password"),
    (r"api\.(\w+)\.database", r"\1_database_password"),
    (r"api\.(\w+)\.identity", r"\1_keystone_password"),
    (r"api\.\w+\.broker", "rabbitmq_password"),
    (r"(api\.nova|network)\.metadata", "metadata_secret"),
    (r"messaging\.cookie", "rabbitmq_cluster_cookie"),
)
_KEYSTONE_PASSWORD = re.compile(r"api\.admin|api\.\w+\.identity")
_SHORTEST, _LONGEST = 8, 72   # shorter ones cannot be masked in output; bcrypt ignores the rest


@dataclass(frozen=True, slots=True)
class Imported:
    """One secret of the file."""

    name: str
    key: str
    """Its key in the file."""
    change: str
    """``new``, ``unchanged`` or ``replaced``."""


@dataclass(frozen=True, slots=True)
class Import:
    """What an import did, or would do."""

    secrets: tuple[Imported, ...]
    unused: tuple[str, ...]
    """The keys of kolla-ansible for which this cluster has no secret."""
    not_in_file: tuple[str, ...]
    """The secrets that could be imported too."""


def import_secrets(opened: Opened, source: Path, *, replace: bool = False, dry_run: bool = False) -> Import:
    """Store the secrets of a YAML file, all or none. Raises ``SecretsError`` or ``Refused``.

    Its keys are names of secrets, or those of kolla-ansible's passwords.yml. With ``replace`` they may
    replace generated secrets, but only before the first apply."""
    needs = {need.name: need for need in exchange(opened.cluster, opened.timers, LAYERS).secrets
             if need.kind in _KINDS and not need.file and need.name not in (*_SEEDS, LAB_SWITCHES.name)}
    document, data = _read(source)
    keys = dict(_keys(needs, data))
    for key in data:
        if "." in key and key not in needs:
            raise SecretsError(f"{source}:{document.keys[key,][0]}: this cluster has no secret of that name "
                               "to import", hint=proposal(key, list(needs)))
    if not keys:
        raise SecretsError(f"{source} has no secret of this cluster",
                           hint=f"write lines of NAME: VALUE. The names are {', '.join(needs)}")
    values = {}
    for name, key in keys.items():
        try:
            values[name] = needs[name].kind, _value(needs[name], data[key], source.parent)
        except Wrong as wrong:
            raise SecretsError(f"{source}:{document.keys[key,][0]}: {key} {wrong.what}",
                               hint=wrong.instead) from None
    _refuse_unwritable(opened, source, {name: value for name, (_, value) in values.items()})
    with only_one(opened.state, f"import of secrets for {opened.cluster.name}"):
        store = opened.store()
        changes = {name: {None: NEW, value: SAME}.get(store.get(name), REPLACED)
                   for name, (_, value) in values.items()}
        generated = [name for name in values if needs[name].kind is not SecretKind.GIVEN]
        _refuse_replacing(opened, [name for name in generated if changes[name] == REPLACED], replace)
        if not dry_run and set(changes.values()) != {SAME}:
            store.put(values)
    return Import(tuple(Imported(name, key, changes[name]) for name, key in keys.items()),
                  tuple(one_line(key) for key, value in data.items() if value and key not in keys.values()),
                  tuple(name for name in needs if name not in keys))


def keystone_password(source: Path) -> str:
    """The password that is the only line of a file. Raises ``SecretsError``."""
    try:
        line = read_text(source).removesuffix("\n")
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or "it is not a text file"
        raise SecretsError(f"cannot read {source}: {reason}", hint="correct the path") from None
    if not (line.isprintable() and _SHORTEST <= len(line.encode()) <= _LONGEST):
        raise SecretsError(f"{source} has no usable password",
                           hint=f"write one line of {_SHORTEST} to {_LONGEST} bytes, with no control "
                                "characters")
    return line


def _read(source: Path) -> tuple[Document, dict[str, Data]]:
    try:
        content = read_limited(source, YAML_BYTES)
    except OSError as error:
        raise SecretsError(f"cannot read {source}: {error.strerror}", hint="correct the path") from None
    if b"$ANSIBLE_VAULT;" in content:
        raise SecretsError(f"{source} is encrypted with Ansible Vault",
                           hint="pipe the output of ansible-vault view into --from /dev/stdin")
    document = read_document(content)
    for problem in (*document.pasted, *document.problems):   # a pasted space would become part of a secret
        found = document.finding(problem, source)
        raise SecretsError(f"{found.where}: {found.summary}", hint=found.remedy)
    if not isinstance(document.data, dict):
        raise SecretsError(f"{source}:1: this is not a YAML file of names and values",
                           hint="write each NAME: VALUE once, with the value in quotes")
    return document, document.data


def _keys(needs: Mapping[str, SecretNeed], data: Mapping[str, Data]) -> Iterator[tuple[str, str]]:
    """Each secret that the file has, with its key. kolla-genpwd leaves some of its keys empty."""
    for name in needs:
        kolla = next((found.expand(key) for pattern, key in _KOLLA if (found := re.fullmatch(pattern, name))),
                     None)
        if name in data:
            yield name, name
        elif kolla and data.get(kolla) not in (None, ""):
            yield name, kolla


def _value(need: SecretNeed, written: Data, directory: Path) -> str:
    if need.kind is SecretKind.FERNET_KEYS:
        return _fernet_keys(written, directory)
    if not isinstance(written, str) or not written:
        raise Wrong("is not text", "write its value in quotes")
    if need.kind is SecretKind.GIVEN and not need.name.startswith("config."):
        return written
    if not written.isprintable():
        raise Wrong("contains a line break or a control character", "write it on one line")
    if need.kind is SecretKind.GIVEN:
        return written
    remedy = "change it, or remove the line to have one generated"
    if not _SHORTEST <= len(written.encode()) <= _LONGEST:
        raise Wrong(f"is not {_SHORTEST} to {_LONGEST} bytes long", remedy)
    if not (_KEYSTONE_PASSWORD.fullmatch(need.name) or re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]*", written)):
        raise Wrong("is used in URLs or scripts, so it may have only letters and digits, and . _ - after the "
                    "first", remedy)
    return written


def _fernet_keys(written: Data, directory: Path) -> str:
    """A list of keys, or the path of a copy of Keystone's key repository."""
    remedy = "write the path of a key repository, or a list of its keys from the staged to the primary"
    try:
        if isinstance(written, str):
            files = {int(path.name): path for path in (directory / written).iterdir() if path.name.isdigit()}
            if 0 not in files:
                raise Wrong("names a directory without the staged key 0", remedy)
            written = [read_text(files[number]).strip() for number in sorted(files)]
        return FernetKeys(tuple(map(str, written)) if isinstance(written, list) else ()).as_json()
    except OSError as error:
        raise Wrong(f"names a directory that cannot be read: {error.strerror}", remedy) from None
    except Wrong:
        raise
    except ValueError:
        raise Wrong("is not two or more Fernet keys", remedy) from None


def _refuse_unwritable(opened: Opened, source: Path, values: Mapping[str, str]) -> None:
    """Build the nodes' files with the values, because each format has its own forbidden characters."""
    try:
        opened.blueprint_with_placeholders(values)
    except Unwritable as problem:
        raise SecretsError(f"{source}: {problem.message}", hint=problem.hint) from None


def _refuse_replacing(opened: Opened, names: list[str], replace: bool) -> None:
    if names and last_run(opened.state) is not None:
        raise Refused(f"the cluster has been applied with other values of {', '.join(names)}",
                      hint="remove them from the file: changing them would cut running services off")
    if names and not replace:
        raise Refused(f"the secret store has other values of {', '.join(names)}",
                      hint="plan generates them; if no node has them yet, add --replace")

"""Put the operator's files of an archive in place, for a restore from a new machine."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from fournines.cluster.secrets import decrypt_contents, decrypt_store
from fournines.durable import make_private_directory, write_durably
from fournines.errors import FourninesError, Refused
from fournines.layers.host.artifacts import OWNER_SECRET
from fournines.layers.openstack.services.keystone import CREDENTIAL_SECRET
from fournines.operations.backup.archive import Archive
from fournines.operations.backup.operator_files import is_below
from fournines.operations.context import Notify, Opened, ignore, open_cluster


@dataclass(frozen=True, slots=True)
class _Previewed(Opened):
    """A cluster whose state is in a temporary directory."""

    scratch: Path

    @property
    def state(self) -> Path:
        return self.scratch


def unpack(archive: Archive, file: Path, on_notice: Notify = ignore) -> Opened:
    """Open ``file``, after writing it and the secret store from the archive if they are missing.

    A file that exists is never replaced: its addresses, release or passwords may be newer. Raises ``Refused``
    if it is of another cluster.
    """
    if not file.exists():
        _write_cluster_file(archive, file, on_notice)
    return _with_store(archive, _open(archive, file), on_notice)


@contextmanager
def unpacked_for_preview(archive: Archive, file: Path, on_notice: Notify = ignore) -> Iterator[Opened]:
    """Like ``unpack``, but what is missing goes to a temporary directory."""
    with tempfile.TemporaryDirectory(prefix="fournines-restore-") as name:
        scratch = Path(name)
        if not file.exists():
            on_notice(f"{file} and the files that it names would be written from the archive")
            yield unpack(archive, scratch / file.name)
            return
        opened = _open(archive, file)
        if opened.secrets_file.exists():
            _with_store(archive, opened, ignore)   # a refusal should name the real store
            shutil.copy(opened.secrets_file, scratch)
        else:
            on_notice(f"{opened.secrets_file} would be written from the archive")
        yield _with_store(archive, _Previewed(opened.file, opened.cluster, opened.timers, scratch), ignore)


def _open(archive: Archive, file: Path) -> Opened:
    """With the defaults that the archive's cluster had."""
    member = archive.header.secret_store
    return open_cluster(file, decrypt_contents(archive.files[member], archive.identity, Path(member)).edition)


def _write_cluster_file(archive: Archive, file: Path, on_notice: Notify) -> None:
    """It is written last, so that an interrupted run starts again."""
    header, desired = archive.header, {}
    for written, member in header.named_files.items():
        path = file.parent / written
        if not path.exists() and not is_below(written):
            raise Refused(f"the cluster file names {written}, which is missing and outside its directory",
                          hint=f"put it there: age -d -i IDENTITY {archive.path} | tar -xO {member}")
        if path.exists():
            on_notice(f"keeping the existing {path}")
        else:
            desired[path] = archive.files[member]
    for path, content in (*desired.items(), (file, archive.files[header.cluster_file])):
        _write(path, content, on_notice)


def _with_store(archive: Archive, opened: Opened, on_notice: Notify) -> Opened:
    header = archive.header
    if opened.cluster.name != header.cluster:
        raise Refused(f"{archive.path} is a backup of the cluster {header.cluster}, but {opened.file} "
                      f"describes {opened.cluster.name}",
                      hint="name that cluster's file, or a file that does not exist yet")
    sealed = archive.files[header.secret_store]
    saved = decrypt_store(sealed, archive.identity, Path(header.secret_store))
    if not opened.secrets_file.exists():
        _write(opened.secrets_file, sealed, on_notice)
    store = opened.store()
    # The owner is never rotated. Without one, only the credential keys tell deployments apart.
    mark = OWNER_SECRET if OWNER_SECRET in saved else CREDENTIAL_SECRET
    if mark in saved and store.get(mark) != saved[mark][1]:
        raise Refused(f"{opened.secrets_file} belongs to another deployment than the backup",
                      hint="move it away; the restore then takes the secret store from the archive")
    return opened


def _write(path: Path, content: bytes, on_notice: Notify) -> None:
    try:
        make_private_directory(path.parent)
        write_durably(path, content)
    except OSError as error:
        raise FourninesError(f"cannot write {path}: {error.strerror}",
                             hint="name a cluster file in a directory that you can write") from None
    on_notice(f"wrote {path} from the archive")

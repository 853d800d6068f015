"""The archive format, with real age encryption."""

from __future__ import annotations

import io
import random
import subprocess
import tarfile
import tracemalloc
from pathlib import Path

import pytest

from fournines.cluster.identity import Identity, create_identity
from fournines.errors import FourninesError, Refused
from fournines.on_node.backup import archive_writer
from fournines.on_node.backup.archive_writer import ArchiveWriter
from fournines.operations.backup import signing
from fournines.operations.backup.archive import new_archive, read_archive

DESCRIPTION = {"fournines": "1", "cluster": "demo", "release": "2025.1", "services": ["keystone"],
               "datasets": {"rows": "the rows", "none": "nothing"}, "left_out": ["queued messages"],
               "cluster_file": "site/cluster.yaml", "secret_store": "site/secrets.age", "named_files": {}}
FILES = {"site/cluster.yaml": b"cluster: demo\n", "site/secrets.age": b"sealed"}
ROWS = random.Random(1).randbytes(250_000)  # noqa: S311


@pytest.fixture
def identity(tmp_path: Path) -> Identity:
    return create_identity(tmp_path / "key" / "identity.txt")


@pytest.fixture
def small_pieces(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(archive_writer, "PIECE_BYTES", 100_000)


def fill(write, signer: Identity, chunks=(ROWS,), signs_for: str = "demo", **changed: object) -> None:
    archive = ArchiveWriter(write, {**DESCRIPTION, **changed}, FILES, 1_800_000_000)
    for name, content in (("rows", chunks), ("none", ())):
        archive.begin(name)
        for chunk in content:
            archive.add(chunk)
        archive.end()
    archive.finish(signing.key_of(signer, signs_for).sign)


def plain(signer: Identity, **changed: object) -> bytes:
    buffer = io.BytesIO()
    fill(buffer.write, signer, **changed)
    return buffer.getvalue()


@pytest.fixture
def path(tmp_path: Path, identity: Identity, small_pieces: None) -> Path:
    with new_archive(tmp_path / "a.tar.age", identity) as new:
        fill(new.write, identity)
    return new.verified.path


def test_what_was_written_is_read(path, identity):
    archive = read_archive(path, identity)
    assert (archive.header.cluster, archive.header.created) == ("demo", "2027-01-15T08:00:00Z")
    assert archive.sizes == {"rows": len(ROWS), "none": 0}
    assert archive.files.items() >= FILES.items()
    assert [len(piece) for piece in archive.pieces("rows")] == [100_000, 100_000, 50_000]
    assert b"".join(archive.pieces("rows")) == ROWS
    assert path.stat().st_mode & 0o777 == 0o600
    assert b"cluster: demo" not in path.read_bytes()
    assert {each.name for each in path.parent.iterdir()} == {"key", path.name}


@pytest.mark.tool("age", "age")
def test_stock_tools_open_and_check_it(path, tool, tmp_path):
    script = (f"{tool} -d -i key/identity.txt a.tar.age | tar -x && sha256sum --quiet -c SHA256SUMS "
              "&& cat data/rows.*")
    assert subprocess.run(("sh", "-c", script), cwd=tmp_path, check=True, capture_output=True).stdout == ROWS


def test_any_changed_missing_or_added_byte_is_refused(path, identity):
    good = path.read_bytes()
    paths = [0, 30, 100, 150, 170, 200, *range(1000, len(good), 40_000), len(good) - 17, len(good) - 1]
    block_ends = range(good.index(b"\n", good.index(b"\n--- ") + 1) + 17, len(good), (64 << 10) + 16)
    for bad in (*(good[:at] + bytes([good[at] ^ 1]) + good[at + 1:] for at in paths),
                *(good[:at] for at in (*paths, *block_ends)), good + b"x"):
        path.write_bytes(bad)
        with pytest.raises(Refused, match="damaged"):
            read_archive(path, identity)


@pytest.mark.parametrize(("content", "said"), [
    (lambda key: plain(key).replace(ROWS[:20], bytes(20)), "checksums do not match"),
    (lambda key: plain(key).partition(b"SHA256SUMS")[0], "ends before its checksums"),
    (lambda key: plain(key, datasets={"more": "more rows"}), "lacks 'more'"),
    (lambda key: plain(key, format=3, cluster=None), "has format 3"),
    (lambda key: plain(key, cluster=7), "not a backup"),
    (lambda key: b"some other secret", "not a backup"),
], ids=["changed", "cut", "incomplete", "newer", "header", "other"])
def test_a_file_that_decrypts_is_still_checked(tmp_path, identity, content, said):
    (tmp_path / "a").write_bytes(identity.encrypt(content(identity)))
    with pytest.raises(Refused, match=said):
        read_archive(tmp_path / "a", identity)


@pytest.mark.tool("age", "age")
def test_the_manual_verifies_a_signature_with_stock_tools(path, tool, tmp_path):
    manual = (Path(__file__).parents[3] / "docs/how-to/back-up.md").read_text()
    script = manual[manual.index("    seed="):].partition("\n\n")[0].replace("identity", "key/identity")
    for cluster, code in (("demo", 0), ("other", 1)):
        unpack = f"{tool} -d -i key/identity.txt a.tar.age | tar -x\n"
        done = subprocess.run(("bash", "-ec", unpack + script.replace("prod", cluster)), cwd=tmp_path,
                              capture_output=True, text=True, check=False)
        assert (done.returncode, "Verified Successfully" in done.stdout) == (code, not code), done.stderr


@pytest.mark.parametrize("content", [
    lambda own, other: plain(other), lambda own, other: plain(own, signs_for="staging"),
    lambda own, other: plain(own).partition(b"SHA256SUMS.sig")[0] + bytes(1024),
    lambda own, other: plain(own, release="zed")[:-2048] + plain(own)[-2048:],
], ids=["other identity", "other cluster", "removed", "of another archive"])
def test_no_flag_accepts_a_wrong_signature(tmp_path, identity, content):
    (tmp_path / "a").write_bytes(identity.encrypt(content(identity, create_identity(tmp_path / "other"))))
    with pytest.raises(Refused, match="no valid signature"):
        read_archive(tmp_path / "a", identity, allow_unsigned=True)


@pytest.mark.parametrize(("limit", "value"), [("BACKUP_FILES_BYTES", 500), ("ARCHIVE_MEMBERS", 8)])
def test_what_is_read_into_memory_is_limited(path, identity, monkeypatch, limit, value):
    monkeypatch.setattr(f"fournines.operations.backup.archive.{limit}", value)
    with pytest.raises(Refused, match="too large: the limits are"):
        read_archive(path, identity)


def test_a_link_is_not_a_member(tmp_path, identity):
    link = tarfile.TarInfo("backup.json")
    link.type, link.linkname = tarfile.SYMTYPE, "elsewhere"
    (tmp_path / "a").write_bytes(identity.encrypt(link.tobuf() + bytes(1024)))
    with pytest.raises(Refused, match="not a backup"):
        read_archive(tmp_path / "a", identity)


def test_another_identity_and_a_missing_file_are_named(path, identity, tmp_path):
    with pytest.raises(Refused, match="another identity"):
        read_archive(path, create_identity(tmp_path / "other"))
    with pytest.raises(Refused, match="No such file"):
        read_archive(tmp_path / "missing", identity)


def test_an_archive_replaced_after_its_check_yields_nothing_of_the_other(path, identity):
    archive = read_archive(path, identity)
    path.write_bytes(identity.encrypt(plain(identity, chunks=(ROWS[::-1],))))
    with pytest.raises(Refused, match="changed since"):
        next(archive.pieces("rows"))


def test_a_failed_or_unfinished_backup_leaves_no_file(tmp_path, identity):
    with pytest.raises(KeyError), new_archive(tmp_path / "a", identity):
        raise KeyError
    with pytest.raises(Refused), new_archive(tmp_path / "a", identity) as new:
        new.write(plain(identity)[:5120])
    assert [each.name for each in tmp_path.iterdir()] == ["key"]


def test_a_full_disk_is_reported(tmp_path, identity, monkeypatch):
    encrypt = Identity.encrypt_stream
    with open("/dev/full", "wb", buffering=0) as full:
        monkeypatch.setattr(Identity, "encrypt_stream", lambda self, plain, _: encrypt(self, plain, full))
        with pytest.raises(FourninesError, match=r"cannot write .*No space left"), \
                new_archive(tmp_path / "a", identity) as new:
            fill(new.write, identity)
    assert [each.name for each in tmp_path.iterdir()] == ["key"]


def test_memory_does_not_grow_with_the_data(tmp_path, identity, small_pieces):
    tracemalloc.start()
    try:
        with new_archive(tmp_path / "a", identity) as new:
            fill(new.write, identity, (ROWS,) * 80)
        assert sum(map(len, new.verified.pieces("rows"))) == 20_000_000
        assert tracemalloc.get_traced_memory()[1] < 4_000_000
    finally:
        tracemalloc.stop()

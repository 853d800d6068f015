"""Reads that keep to a limit, and the commands' refusal of files that are far too large."""

from __future__ import annotations

import io
from pathlib import Path

import pytest

from fournines import bounded, cli, limits
from fournines.bounded import read_limited, read_lines, read_text
from fournines.cluster.identity import Damaged, create_identity
from fournines.drills.run.series import read_series
from fournines.drills.store.reader import read_values
from fournines.engine import plan_file
from fournines.engine.journal import last_run
from fournines.errors import FourninesError


def zeros(path: Path, start: bytes = b"") -> Path:
    """A sparse file of 3 GiB."""
    with path.open("wb") as file:
        file.write(start)
        file.truncate(3 << 30)
    return path


def test_a_file_may_be_as_large_as_its_limit(tmp_path: Path) -> None:
    (tmp_path / "a").write_bytes(b"a\r\nb")
    assert (read_limited(tmp_path / "a", 4), read_text(tmp_path / "a")) == (b"a\r\nb", "a\nb")
    for path in (tmp_path / "a", Path("/dev/zero")):
        with pytest.raises(OSError, match="the limit is 3 bytes"):
            read_limited(path, 3)


def test_a_log_may_be_longer_than_its_lines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bounded, "STORED_LINE_BYTES", 3)
    (tmp_path / "journal").mkdir()
    log = tmp_path / "journal" / "1.jsonl"
    log.write_bytes(b"{}\n{}\n{")
    assert list(read_lines(log)) == [b"{}\n", b"{}\n", b"{"]
    log.write_bytes(b"{}\n{ }\n")
    with pytest.raises(FourninesError, match="a line of more than 3 bytes"):
        last_run(tmp_path)


@pytest.mark.parametrize("start", [b"", b"age-encryption.org/v1\n-> X25519 "])
def test_a_backup_of_zeros_is_refused_after_its_first_bytes(tmp_path: Path, start: bytes) -> None:
    identity = create_identity(tmp_path / "identity")
    with zeros(tmp_path / "a.tar.age", start).open("rb") as sealed:
        with pytest.raises(Damaged, match="no header of age"):
            identity.decrypt_stream(sealed, io.BytesIO())
        assert sealed.tell() == limits.AGE_HEADER_BYTES


@pytest.mark.parametrize("deep", [False, True])
def test_stored_json_that_is_too_large_or_too_deep_is_refused(tmp_path: Path, deep: bool) -> None:
    path = zeros(tmp_path / "series.json")
    if deep:
        path.write_bytes(b"[" * 100_000)
    for read in (plan_file.load, lambda path: read_values(path, dict), lambda path: read_series(path.parent)):
        with pytest.raises(FourninesError, match=r"series\.json" if deep else "the limit is 512 MiB"):
            read(path)


def test_a_baseline_that_is_too_large_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    guide = Path(__file__).parent / "guide"
    assert cli.run(["audit", str(guide), "--baseline", str(zeros(tmp_path / "old.json"))]) == 1
    assert "the limit is 512 MiB" in capsys.readouterr().err

"""Files that are too large, or are not the text that their program reads, never pass unnoticed."""

from __future__ import annotations

import tarfile
from pathlib import Path

import pytest

from fournines.audit import budget
from fournines.audit.collect import collect
from fournines.audit.evaluate import evaluate


def node(folder: Path, files: dict[str, bytes], packed: bool = False) -> Path:
    for name, content in files.items():
        (folder / "n1/etc" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "n1/etc" / name).write_bytes(content)
    if packed:
        with tarfile.open(folder / "n1.tar", "w") as archive:
            archive.add(folder / "n1", "n1")
    return folder / ("n1.tar" if packed else "n1")


@pytest.mark.parametrize("packed", [False, True])
@pytest.mark.parametrize(("line", "times", "said"), [
    (b"a=1\n", 400_001, "more than 400,000 lines"), (b"#" * 1024, 16 * 1024 + 1, "the limit is 16 MiB"),
    (b"a,", 1_000_001, "more than 2,000,000 words")], ids=["lines", "bytes", "words"])
def test_a_large_file_is_left_out_with_its_limit(tmp_path: Path, packed: bool, line: bytes, times: int,
                                                 said: str) -> None:
    cloud = collect([node(tmp_path, {"nova/nova.conf": line * times, "hosts": b"::1 a\n"}, packed)])
    assert [said in each.why for each in cloud.unread] == [True]
    assert [file.path for file in cloud.files] == ["/etc/hosts"]


@pytest.mark.parametrize("packed", [False, True])
def test_all_files_share_one_limit_in_which_a_comment_counts_once(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch, packed: bool) -> None:
    monkeypatch.setattr(budget, "AUDIT_WORDS", 14)
    cloud = collect([node(tmp_path, {f"nova/{name}.conf": b"[DEFAULT]\n# a b c\n\nb = 1\n" for name in "abc"},
                          packed)])
    assert len(cloud.files) == 2
    assert ["14 words in all" in each.why for each in cloud.unread] == [True]


def test_a_header_that_claims_gigabytes_is_not_read(tmp_path: Path) -> None:
    header = tarfile.TarInfo("long")
    header.type, header.size = tarfile.GNUTYPE_LONGNAME, 1 << 32
    (tmp_path / "a.tar").write_bytes(header.tobuf(tarfile.GNU_FORMAT) + bytes(10240))
    assert "header is larger than 1 MiB" in collect([tmp_path / "a.tar"]).unread[0].why


@pytest.mark.parametrize("name", ["haproxy/haproxy.cfg", "keepalived/keepalived.conf", "default/etcd"])
@pytest.mark.parametrize(("content", "said"), [
    (b"# site\rglobal\rETCD_NAME=a\r", "CR alone"), ("# site\n".encode("utf-16"), "NUL byte")],
    ids=["CR", "UTF-16"])
def test_text_that_its_program_cannot_read_is_an_error(tmp_path: Path, name: str, content: bytes,
                                                       said: str) -> None:
    verdicts = evaluate(collect([node(tmp_path, {name: content})])).verdicts
    assert [each for each in verdicts if each.rule.id == "AUD002" and said in each.what]

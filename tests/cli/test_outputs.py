"""An output file is written whole or not at all, and a rendered directory has only the cluster's files."""

from __future__ import annotations

import resource
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from fournines import cli

ROOT = Path(__file__).parents[2]
EXAMPLE = str(ROOT / "examples" / "three-controllers.yaml")


@contextmanager
def full_disk() -> Iterator[None]:
    """Python ignores SIGXFSZ, so a longer write fails with EFBIG."""
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (300, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)


def contents(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize("argv", [
    ("audit", str(ROOT / "tests" / "guide"), "--sarif"), ("audit", str(ROOT / "tests" / "guide"), "--junit"),
    ("render", EXAMPLE, "--out")], ids=["sarif", "junit", "render"])
def test_a_failed_write_keeps_the_earlier_output(tmp_path: Path, capsys: pytest.CaptureFixture[str],
                                                 argv: tuple[str, ...]) -> None:
    cli.run([*argv, str(tmp_path / "out")])
    before = contents(tmp_path)
    with full_disk():
        code = cli.run([*argv, str(tmp_path / "out")])
    assert (code, contents(tmp_path)) == (1, before)
    assert "File too large" in capsys.readouterr().err


@pytest.mark.parametrize("stale", ["ctl1/etc/former.conf", "ctl9/etc/hosts"])
def test_render_refuses_a_directory_with_files_that_no_node_gets(
        tmp_path: Path, capsys: pytest.CaptureFixture[str], stale: str) -> None:
    for name in ("README", "notes/why.txt", stale):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("kept")
    before = contents(tmp_path)
    assert cli.run(["render", EXAMPLE, "--out", str(tmp_path)]) == 1
    assert stale in capsys.readouterr().err
    assert contents(tmp_path) == before
    assert cli.run(["render", EXAMPLE, "--out", str(tmp_path), "--node", "ctl2"]) == 0
    (tmp_path / stale).unlink()
    assert cli.run(["render", EXAMPLE, "--out", str(tmp_path)]) == 0

"""Every example renders exactly to its golden files. ``make golden`` regenerates them."""

from __future__ import annotations

import difflib
import re
import shutil
from pathlib import Path

import pytest

from .rendering import ROOT, rendered

GOLDEN = Path(__file__).parent / "rendered"
# These would mostly repeat cloud.yaml. The tests of their further services and settings check their files.
EXAMPLES = sorted(path for path in (ROOT / "examples").glob("*.yaml")
                  if path.stem not in ("everything", "production-lab", "smallest"))


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.stem)
def test_an_example_renders_to_its_golden_files(example: Path, pytestconfig: pytest.Config) -> None:
    texts, folder = rendered(example), GOLDEN / example.stem
    if pytestconfig.getoption("--golden-update"):
        _write(folder, texts)
    kept = {str(path.relative_to(folder)): path.read_text(encoding="utf-8")
            for path in folder.rglob("*") if path.is_file()}
    differences = [line for name in sorted({*kept, *texts})
                   for line in _difference(name, kept.get(name, ""), texts.get(name, ""))]
    assert sorted(kept) == sorted(texts), "files were added or removed; if intended, run make golden"
    assert not differences, "if this is intended, run make golden:\n" + "\n".join(differences)


def test_the_former_release_differs_by_its_golden_diff(tmp_path: Path, as_recorded) -> None:
    """Together with the cloud's golden files, the diff fixes what 2025.1 gets."""
    example, former = ROOT / "examples" / "cloud.yaml", tmp_path / "cloud.yaml"
    former.write_text(re.sub(r"(?m)^release: .*", "release: 2025.1", example.read_text()))
    new, old = rendered(example), rendered(former)
    diff = "".join(f"{line}\n" for name in sorted({*new, *old}) if name.startswith(("ctl1/", "cmp1/"))
                   for line in difflib.unified_diff(new.get(name, "").splitlines(),
                                                    old.get(name, "").splitlines(), name, name, n=0,
                                                    lineterm="") if not line.startswith(("@@", "+++")))
    as_recorded(Path(__file__).with_name("cloud-2025.1.diff"), diff)


def test_rendering_is_deterministic() -> None:
    assert rendered(EXAMPLES[0]) == rendered(EXAMPLES[0])


def test_every_golden_folder_has_an_example() -> None:
    assert {path.name for path in GOLDEN.iterdir()} == {path.stem for path in EXAMPLES}


def _write(folder: Path, texts: dict[str, str]) -> None:
    if folder.exists():
        shutil.rmtree(folder)
    for name, text in texts.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


def _difference(name: str, kept: str, now: str) -> list[str]:
    return list(difflib.unified_diff(
        kept.splitlines(), now.splitlines(), f"kept {name}", f"now {name}", lineterm=""))

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import pytest

from fournines.drills.checkers.images import images_kept
from fournines.drills.model.operation import NOT_AT_ONCE, ImageState, Operation, Outcome, StoredImage
from fournines.drills.model.verdict import Verdict

HEALED_S = 20.0
UPLOADS = [Operation("I", "upload", number, f"v{number}", due_s, due_s, due_s + 1.0, Outcome.OK,
                     result="same")
           for number, due_s in enumerate((0.0, 11.0, 22.0))]
STORED = {item.value: StoredImage(1, ImageState.GOOD) for item in UPLOADS}


def evaluated(uploads: Sequence[Operation], stored: Mapping[str, StoredImage]) -> Verdict:
    return images_kept("I", uploads, stored, HEALED_S)


def test_all_images_are_intact() -> None:
    assert evaluated(UPLOADS, STORED).truth is True


@pytest.mark.parametrize("left", [StoredImage(0, ImageState.MISSING), StoredImage(1, ImageState.CORRUPT),
                                  StoredImage(2, ImageState.GOOD)])
def test_a_missing_corrupt_or_duplicate_image(left: StoredImage) -> None:
    assert evaluated(UPLOADS, {**STORED, "v1": left}).truth is False


def test_a_corrupt_first_download_is_a_failure() -> None:
    wrong = [replace(UPLOADS[0], result="other bytes"), *UPLOADS[1:]]
    assert evaluated(wrong, STORED).truth is False


def test_an_unacknowledged_upload_may_be_missing() -> None:
    doubtful = [replace(UPLOADS[0], outcome=Outcome.UNKNOWN, result=""), *UPLOADS[1:]]
    assert evaluated(doubtful, {**STORED, "v0": StoredImage(0, ImageState.MISSING)}).truth is True


def test_an_unread_image_is_unknown() -> None:
    assert evaluated(UPLOADS, {**STORED, "v1": StoredImage(0, ImageState.UNREAD)}).truth is None
    assert evaluated(UPLOADS, {}).truth is None
    assert evaluated([replace(item, outcome=Outcome.FAIL) for item in UPLOADS], {}).truth is None


@pytest.mark.parametrize("outcome", [Outcome.FAIL, Outcome.UNKNOWN])
def test_uploads_must_work_again(outcome: Outcome) -> None:
    found = evaluated([*UPLOADS[:2], replace(UPLOADS[2], outcome=outcome)], STORED)
    assert (found.truth, found.because) == (
        False, "no upload after the undo was acknowledged")


def test_no_upload_after_the_fault_is_unknown() -> None:
    found = evaluated(UPLOADS[:2], STORED)
    assert (found.truth, found.because) == (None, "nothing was uploaded after the undo")


def test_an_image_that_was_not_readable_at_once_must_exist_at_the_end() -> None:
    late = [UPLOADS[0], replace(UPLOADS[1], error="status 404", result=NOT_AT_ONCE), UPLOADS[2]]
    there = evaluated(late, STORED)
    assert (there.truth, there.evidence) == (True, ("v1 was not readable at once, and is there at the end",))
    gone = evaluated(late, {**STORED, "v1": StoredImage(0, ImageState.MISSING)})
    assert (gone.truth, gone.evidence) == (
        False, ("v1 was not readable at once, and is not there at the end",))

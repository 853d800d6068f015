"""The agent keeps what was at a path before Fournines first wrote it."""

import stat
from dataclasses import replace

from fournines.blueprint.files import ORIGINALS, NodeFile
from fournines.blueprint.requests import Failed, RemoveFile
from fournines.engine.steps.service_steps import writes
from transport.asked import one, write


def keeping(path, content, originals):
    return replace(write(path, content, 0o644), originals=str(originals))


async def test_the_first_version_is_kept_with_its_mode(node, tmp_path):
    path, originals = tmp_path / "key", tmp_path / "originals"
    path.write_bytes(b"theirs")
    path.chmod(0o640)
    for content in (b"ours", b"ours, changed"):
        assert await one(node, keeping(path, content, originals)) == {"changed": True}
    copy = originals / path.relative_to("/")
    assert (path.read_bytes(), copy.read_bytes()) == (b"ours, changed", b"theirs")
    assert stat.S_IMODE(copy.stat().st_mode) == 0o640
    assert stat.S_IMODE(originals.stat().st_mode) == 0o700


async def test_our_own_first_version_is_not_kept(node, tmp_path):
    path, originals = tmp_path / "key", tmp_path / "originals"
    for content in (b"first", b"second"):
        assert await one(node, keeping(path, content, originals)) == {"changed": True}
    assert not (originals / path.relative_to("/")).exists()


async def test_a_symbolic_link_is_kept_as_a_link(node, tmp_path):
    path, originals = tmp_path / "link", tmp_path / "originals"
    path.symlink_to("nowhere")
    await one(node, keeping(path, b"ours", originals))
    assert str((originals / path.relative_to("/")).readlink()) == "nowhere"


async def test_a_file_that_cannot_be_kept_is_not_replaced(node, tmp_path):
    path, originals = tmp_path / "key", tmp_path / "originals"
    path.write_bytes(b"theirs")
    originals.touch()
    assert isinstance(await one(node, keeping(path, b"ours", originals)), Failed)
    assert path.read_bytes() == b"theirs"


async def test_the_original_comes_back_and_is_kept_again_by_the_next_write(node, tmp_path):
    path, originals = tmp_path / "sources", tmp_path / "originals"
    for theirs in (b"theirs", b"theirs, edited"):
        path.write_bytes(theirs)
        path.chmod(0o640)
        await one(node, keeping(path, b"ours", originals))
        await one(node, RemoveFile(str(path), str(originals)))
        assert (path.read_bytes(), stat.S_IMODE(path.stat().st_mode)) == (theirs, 0o640)


async def test_a_link_comes_back_and_a_new_file_goes(node, tmp_path):
    link, new, originals = tmp_path / "link", tmp_path / "new", tmp_path / "originals"
    link.symlink_to("nowhere")
    for path in (link, new):
        await one(node, keeping(path, b"ours", originals))
        await one(node, RemoveFile(str(path), str(originals)))
    assert (str(link.readlink()), new.exists()) == ("nowhere", False)


async def test_a_file_whose_original_is_unknown_stays(node, tmp_path):
    path = tmp_path / "sources"
    path.write_bytes(b"ours")
    assert isinstance(await one(node, RemoveFile(str(path), str(tmp_path / "originals"))), Failed)
    assert path.read_bytes() == b"ours"


def test_apply_keeps_originals_outside_its_own_directories():
    requests = writes([NodeFile("/etc/hosts", b""), NodeFile("/etc/fournines/owner", b"")])
    assert [request.originals for request in requests] == [ORIGINALS, ""]

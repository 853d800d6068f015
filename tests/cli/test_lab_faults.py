"""Options of the lab's fault commands are checked before any lab is touched."""

from __future__ import annotations

import pytest

from fournines import cli


@pytest.mark.parametrize(("words", "said"), [
    ("bmc slow", "slow and --delay go together"),
    ("bmc silent --delay 5s", "slow and --delay go together"),
    ("bmc slow --delay 5", "--delay is"),
    ("bmc miswired --to node2", "miswired goes with --node"),
    ("bmc miswired --node node2 --to node2", "another node"),
    ("bmc off --node node1", "--node needs a behaviour"),
    ("disk node1 mysql stall", "stall goes with --for"),
    ("disk node1 mysql replace --with rabbitmq", "swap with --with"),
    ("clock node1 0s", "TIME is 0s")])
def test_options_that_do_not_fit_are_refused(words, said, tmp_path, capsys):
    assert cli.run(["lab", *words.split(), "--cluster", str(tmp_path / "none.yaml")]) == 1
    assert said in capsys.readouterr().err

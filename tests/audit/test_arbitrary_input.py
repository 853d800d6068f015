"""No input makes the audit crash, hang, or report a place outside the file."""

from __future__ import annotations

import cProfile
from collections.abc import Mapping

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fournines.audit.evaluate import evaluate

from .faults import FAULTS
from .planting import PATHS, cloud, shown, unmarked

PIECES = tuple(dict.fromkeys(word for fault in FAULTS for texts in (fault.broken, fault.right)
                             for text in unmarked(texts).values()
                             for word in (*text.split("\n"), *text.split())))
lines = st.lists(st.one_of(st.sampled_from(PIECES), st.text(max_size=12)), max_size=5).map(" ".join)
texts = st.lists(st.one_of(st.sampled_from(PIECES), lines), max_size=12).map("\n".join)
names = st.builds(lambda node, kind: f"{node}{kind}", st.sampled_from(("", "ctl2 ", "ctl3 ")),
                  st.sampled_from(sorted(PATHS)))


@settings(max_examples=500)
@given(st.dictionaries(names, texts, max_size=5))
def test_arbitrary_files_are_evaluated(files: Mapping[str, str]) -> None:
    lengths = {shown(name): text.count("\n") + 1 for name, text in files.items()}
    for verdict in evaluate(cloud(files)).verdicts:
        assert verdict.place.line <= lengths[verdict.place.file]


@settings(max_examples=300)
@given(st.data())
def test_a_mutated_fault_is_evaluated(data: st.DataObject) -> None:
    """Real files with a part removed, doubled or swapped are closer to what people write."""
    planted = unmarked(data.draw(st.sampled_from(FAULTS)).broken)
    name = data.draw(st.sampled_from(sorted(planted)))
    words = planted[name].split(" ")
    position = data.draw(st.integers(0, len(words) - 1))
    words[position] = data.draw(st.one_of(st.just(""), st.sampled_from(PIECES), st.text(max_size=5)))
    evaluate(cloud({**planted, name: " ".join(words)}))


def calls(kind: str, text: str) -> int:
    with cProfile.Profile() as profile:
        evaluate(cloud({kind: text}))
    return sum(entry.callcount for entry in profile.getstats())


@pytest.mark.parametrize(("kind", "start", "repeated"), [
    ("haproxy", "listen a\n", " server a 10.0.0.1:80 check\n"),
    ("haproxy", "", "backend bN\n server a 10.0.0.1:N\nfrontend fN\n default_backend bN\n"),
    ("haproxy", "", "backend bN\n server a aN:8774\n server b bN:8774\n"),
    ("haproxy", "", "# fournines: ignore HAP001 because x\n"),
    ("nova", "[DEFAULT]\na = 1\n", " more\n"),
    ("keepalived", "", "a {\n"),
    ("corosync", "", "a {\n"),
    ("rabbitmq", "", "cluster_partition_handlinN = 1\n"),
    ("advanced", "", "["),
    ("my.cnf", "[mysqld]\n", "!includedir /etc/mysql\n"),
    ("memcached", "-l '", "a"),
])
def test_the_calls_grow_linearly_with_the_file(kind: str, start: str, repeated: str) -> None:
    """The longer file also nests deeper than Python's recursion limit. benchmarks/audit measures the time."""
    short, long = (calls(kind, start + "".join(repeated.replace("N", str(n)) for n in range(count)))
                   for count in (500, 2000))
    assert long < 5 * short

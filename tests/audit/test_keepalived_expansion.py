"""Expanding one shared keepalived.conf for each node."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest

from fournines.audit.systems.keepalived_expansion import effective
from fournines.formats.keepalived import Document, emit, parse

from .planting import fired

FOR_ALL = """
$BASE=10.2.${NET}
$NET=0
@ctl1 $PRIORITY=240
@ctl2 $PRIORITY=200
vrrp_instance api {
  interface eth0
  virtual_router_id 51
  state BACKUP
  priority $PRIORITY
  @ctl1 unicast_src_ip ${BASE}.1
  unicast_peer {
    @^ctl1 ${BASE}.1
    @^ctl2 ${BASE}.2
  }
  virtual_ipaddress {
    ${BASE}.100/24 dev eth0
  }
  notify "/bin/tell $UNKNOWN"
}
"""


NODES = ("ctl1.example.net", "ctl2")


def said(text: str, node: str) -> str:
    """The expanded text, without the header notice."""
    (document,) = effective([parse(text)], node, NODES)
    return "\n".join(" ".join(line.split()) for line in emit(document).splitlines()[2:])


def test_conditions_are_decided_and_parameters_replaced() -> None:
    text = FOR_ALL.replace(" $UNKNOWN", "")
    assert said(text, "ctl1.example.net") == """vrrp_instance api {
interface eth0
virtual_router_id 51
state BACKUP
priority 240
unicast_src_ip 10.2.0.1
unicast_peer {
10.2.0.2
}
virtual_ipaddress {
10.2.0.100/24 dev eth0
}
notify /bin/tell
}"""
    assert "priority 200\nunicast_peer {\n10.2.0.1\n}" in said(text, "ctl2")


def test_an_undefined_parameter_stays() -> None:
    (document,) = effective([parse("a ${B} $C $D.x\n")], "ctl1", NODES)
    assert document == parse("a ${B} $C $D.x\n")


def test_conditionals_are_not_evaluated_for_an_unknown_config_id() -> None:
    (document,) = effective([parse("@main a\n@^main b\n")], "ctl1", NODES)
    assert document == parse("@main a\n@^main b\n")


def test_definitions_carry_over_to_later_files() -> None:
    assert effective([parse("$A=b c\n"), parse("a $A d\n")], "ctl1", NODES) == (Document(),
                                                                                parse("a b c d\n"))


IN_LINES = r"""
$PEERS= \
  unicast_peer { \
    ~LST(PEER, 11, 12, 13) 10.0.0.${PEER} \
  }
$INSTANCE= \
vrrp_instance vi_${NET} { \
  interface eth${NET} ! the network's own \
  virtual_router_id 5${NET} \
  @ctl1 priority 103 \
  @^ctl1 priority 102 \
  $PEERS \
  virtual_ipaddress { \
    10.${NET}.0.100 \
  } \
}
~SEQ(NET, 0, 1) $INSTANCE
"""


def test_a_multi_line_definition_is_expanded() -> None:
    instance = """vrrp_instance vi_{0} {{
interface eth{0}
virtual_router_id 5{0}
priority 102
unicast_peer {{
10.0.0.11
10.0.0.12
10.0.0.13
}}
virtual_ipaddress {{
10.{0}.0.100
}}
}}"""
    assert said(IN_LINES, "ctl2") == "\n\n".join(instance.format(number) for number in range(2))
    assert said(IN_LINES, "ctl1").count("priority 103") == 2


def by_keepalived(tool: str, file: Path, text: str) -> tuple[int, str]:
    """Keepalived's output and exit code for a configuration, with the config id ctl1."""
    file.write_text(text)
    done = subprocess.run([tool, "--config-test", "--config-id", "ctl1", "-f", str(file)], check=False,
                          text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
    return done.returncode, done.stdout


@pytest.mark.tool("keepalived", "keepalived")
def test_keepalived_understands_that_too(tool: str, tmp_path: Path) -> None:
    text = f"global_defs {{\n  dynamic_interfaces\n}}\n{IN_LINES}"
    assert by_keepalived(tool, tmp_path / "keepalived.conf", text) == (0, "")


REPEATED = (
    ("SEQ(N, 3)", "1 2 3"), ("SEQ(N, -2)", "-1 -2"), ("SEQ(N, 14, 12)", "14 13 12"),
    ("SEQ(N, 20, 4, 29)", "20 24 28"), ("SEQx(N, 0x90, 0x10, 0xb0)", "90 a0 b0"),
    ("LST(N, a, b)", "a b"), ("LST({N, M}, {31,2}, {33,4})", "31 33"),
    ("SEQ(N, 1, 0, 9)", ""), ("SEQ(N, b)", ""), ("SEQ()", ""), ("LST(N)", ""),
)


@pytest.mark.parametrize(("repeated", "values"), REPEATED)
def test_a_line_is_repeated(repeated: str, values: str) -> None:
    assert said(f"~{repeated} a ${{N}}\n", "ctl1").split() == [
        word for value in values.split() for word in ("a", value)]


@pytest.mark.tool("keepalived", "keepalived")
def test_keepalived_repeats_it_as_often(tool: str, tmp_path: Path) -> None:
    """Keepalived reports each unknown keyword several times."""
    text = "".join(f"~{repeated} keyword${{N}}\n" for repeated, _ in REPEATED)
    _, told = by_keepalived(tool, tmp_path / "keepalived.conf", text)
    assert list(dict.fromkeys(re.findall(r"Unknown keyword 'keyword(.*)'", told))) == [
        value for _, values in REPEATED for value in values.split()]


NESTED = "".join(f"${name}= \\\n" + f"${inner} \\\n" * 99 + "x\n" for name, inner in ("AB", "BC", "CD"))


@pytest.mark.parametrize("text", [
    "~SEQ(A, 1, 10000000000) $B=${A}\n", "~SEQ(A, 99999) ~SEQ(B, 99999) ~SEQ(C, 99999) a\n",
    NESTED + "$A\n",
])
def test_an_endless_repetition_is_cut_off(text: str) -> None:
    assert len(effective([parse(text)], "ctl1", NODES)[0].items) <= 200_000


@pytest.mark.parametrize("text", ["$A=$A\na $A\n", "$A=${A}${A}\na $A\n", "$A=x$B\n$B=y$A\na $A\n"])
def test_a_recursive_definition_is_cut_off(text: str) -> None:
    assert len(effective([parse(text)], "ctl1", NODES)[0].items) == 1


def test_priorities_that_only_look_the_same_are_no_fault() -> None:
    texts = {"ctl1 keepalived": FOR_ALL, "ctl2 keepalived": FOR_ALL}
    assert fired("KAD002", texts) == set()
    same = {name: text.replace("=200", "=240") for name, text in texts.items()}
    assert fired("KAD002", same) == {("ctl2 keepalived", 10)}


def test_a_finding_in_a_definition_is_reported_where_it_is_used() -> None:
    texts = {"ctl1 keepalived": IN_LINES, "ctl2 keepalived": IN_LINES}
    assert fired("KAD002", texts) == set()
    same = {name: text.replace("priority 102", "priority 103") for name, text in texts.items()}
    assert fired("KAD002", same) == {("ctl2 keepalived", IN_LINES.rstrip().count("\n") + 1)}

"""The parsers of Ceph's, etcd's, OVN's, SBD's and Horizon's settings."""

from __future__ import annotations

import pytest

from fournines.audit.parsers import ceph_conf, etcd, ovn, sysconfig
from fournines.errors import Unparsable
from fournines.formats import settings_file


def plain(entries):
    return [(each.key, each.value, each.line) for each in entries]


def test_ceph_ignores_indentation_comments_and_the_spelling_of_names():
    text = "[global] ; all\n\tmon host = a, \\\nb # two\n[mon.a]\nmon-addr = \"a;1\"\n"
    assert plain(ceph_conf.parse(text)) == [("global.mon_host", "a, b", 2), ("mon.a.mon_addr", "a;1", 5)]
    with pytest.raises(Unparsable, match="name = value"):
        ceph_conf.parse("[global]\nfsid\n")


def test_a_sysconfig_file_may_hold_shell_code():
    text = "#A=1\nif true; then\n export B='x y' # z\nfi\nC=\n"
    assert plain(sysconfig.parse(text)) == [("B", "x y", 3), ("C", "", 5)]


def test_etcds_variables_and_yaml_keys_have_one_name():
    for text in ('ETCD_ELECTION_TIMEOUT="900"\n', "election-timeout: 900 # ms\nlog:\n  name: a\n"):
        assert plain(etcd.parse(text)) == [("election-timeout", "900", 1)]


@pytest.mark.parametrize("text", [
    'OVN_CTL_OPTS=" \\\n  --ovn-remote=tcp:a:1,tcp:b:1"', '{\n "ovn-remote": "tcp:a:1,tcp:b:1",\n}',
    '#--ovn-remote=x\nexternal_ids : {a=b, ovn-remote="tcp:a:1,tcp:b:1", rundir="/run/ovn-a=b"}'])
def test_ovns_settings_are_found_in_flags_json_and_command_output(text):
    assert plain(ovn.parse(text)) == [("ovn-remote", "tcp:a:1,tcp:b:1", 2)]


def test_horizons_nested_values_are_read_without_running_the_file():
    text = "A: dict = {'b': {\n'c': ['x', 'y']}}\nA['b']['d'] = 1\nE = keys.generate('f')\n"
    assert plain(settings_file.parse(text).entries) == [("A.b.c", "x,y", 2), ("A.b.d", "1", 3),
                                                        ("E", "$generate", 4)]

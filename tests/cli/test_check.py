"""``fournines check`` on files that would do harm: each problem is named, with its line."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from fournines import cli
from fournines.api import load
from fournines.cluster.config.types import expected
from fournines.cluster.config.values import section_of
from fournines.distros.option_types import OptionType, types_of
from fournines.formats import ini

EXAMPLES = Path(__file__).parents[2] / "examples"
CLOUD = """\
cluster: farm
release: 2025.1
recovery: {recover_within: 60s}
networks:
  management: {cidr: 10.7.0.0/24}
  external: {cidr: 198.51.100.0/24, gateway: 198.51.100.1, interface: eno2}
vips: {internal: 10.7.0.50}
tls: {}
nodes:
  - {name: n1, management: 10.7.0.1, roles: [controller, gateway], rack: a1}
  - {name: n2.example.org, management: 10.7.0.2, roles: [controller, gateway], rack: a2}
  - {name: n3, management: 10.7.0.3, roles: [controller, gateway], rack: a3}
  - {name: hv, management: 10.7.0.4, roles: [compute]}
layers:
  host: {}
  firewall: {}
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  etcd: {}
  ceph: {external: {config: ceph.conf, keyrings: ceph}}
  ovn:
    floating_range: 198.51.100.20-198.51.100.90
  api: {services: [keystone, glance, placement, nova, neutron, cinder]}
  compute: {}
"""
PAIR = """\
cluster: pair
release: zed
recovery: {recover_within: 60s}
networks: {management: {cidr: 10.7.0.0/24, gateway: 10.7.0.254}}
vips: {internal: 10.7.0.50}
nodes: [{name: n1, management: 10.7.0.1, reach: {port: 2200}}, {name: n2, management: 10.7.0.2}]
layers:
  membership: {fencing: lab}
  database: {pattern: active-passive}
  storage:
    resources:
      - {name: mysql, minor: 0, port: 7700, disk: /dev/vg/a, mount: /var/lib/mysql}
      - {name: more, minor: 1, port: 7701, disk: /dev/vg/b, mount: /srv/more}
  backup: false
"""


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    def run(text):
        Path("c.yaml").write_text(text)
        code = cli.run(["check", "c.yaml", "--json"])
        found = [each for each in json.loads(capsys.readouterr().out) if each["severity"] != "info"]
        return code, [(int(each["place"].split(":")[1]), f"{each['summary']}: {each['remedy']}")
                      for each in found]

    monkeypatch.chdir(tmp_path)
    return run


def with_option(service, section, option):
    return f"{CLOUD}config:\n  {service}:\n    {section}: {{{option}}}\n"


@pytest.mark.parametrize(("text", "line", "said"), [
    (CLOUD.replace("host: {}", "host: {hosts: {N2.example.org: 10.1.1.1}}"), 15, "the name of node n2"),
    (CLOUD.replace("host: {}", "host: {hosts: {localhost: 10.7.0.1}}"), 15, "loopback"),
    (CLOUD.replace("rack: a3", "rack: A-01"), 12, "a1 and A-01 may be one rack"),
    (with_option("nova", "DEFAULT", "ram_allocation_ratio: '1,5'"), 29, "write a number of at least 0"),
    (with_option("nova", "libvirt", "cpu_mode: passthrough"), 29, "host-passthrough"),
    (with_option("nova", "vnc", "novncproxy_port: 70000"), 29, "from 0 to 65535"),
    (with_option("glance", "DEFAULT", "debug: enabled"), 29, "true or false"),
    (with_option("cinder", "ceph", "rados_connect_timeout: 5s"), 29, "an integer"),
    (with_option("cinder", "DEFAULT", "my_ip: 10.7.0.1"), 29, "every node gets"),
    (with_option("nova", "libvirt", "images_rbd_pool: other"), 29,
     'replaces the value "vms" that Fournines sets'),
    (with_option("nova", "DEFAULT", "my_ip: 0.0.0.0"), 29, "sets for each node separately"),
    (with_option("nova", "DEFAULT", "host: one"), 29, "may defeat the recovery target"),
    (PAIR.replace("7701", "2200"), 13, "the port of SSH"),
    (PAIR.replace("7701", "3306"), 13, "port 3306 has two uses"),
], ids=lambda value: "" if "\n" in str(value) else None)
def test_a_harmful_setting_passes_with_one_warning(check, text, line, said):
    code, ((found_line, found),) = check(text)
    assert (code, found_line) == (0, line)
    assert said in found


@pytest.mark.parametrize(("text", "line", "said"), [
    (CLOUD.replace("firewall: {}", "firewall: {backend_clients: [10.1.0.0/16, 0.0.0.0/0]}"), 16,
     "every address"),
    (CLOUD.replace("firewall: {}", "firewall: {backend_clients: [128.0.0.0/1]}"), 16, "part of the Internet"),
    (CLOUD.replace("firewall: {}", "firewall: {backend_clients: [198.51.0.0/16]}"), 16, "floating IPs"),
    (PAIR.replace("/srv/more", "/var"), 13, "mounted over /var"),
    (PAIR.replace("/srv/more", "/var/lib/mysql/log"), 12, "can hide volume more"),
], ids=range(5))
def test_an_unsafe_setting_is_one_error_until_it_is_accepted(check, text, line, said):
    code, ((found_line, found),) = check(text)
    assert (code, found_line) == (1, line)
    assert said in found
    assert check(f"{text}{found.rpartition('or write ')[2]}\n") == (0, [])


@pytest.mark.parametrize("text", [
    PAIR, CLOUD.replace("firewall: {}", "firewall: {backend_clients: [10.0.0.0/8]}"),
    CLOUD.replace("host: {}", "host: {hosts: {n1: 10.7.0.1, mail: 10.1.1.1}}  #\u00a0a comment"),
    with_option("nova", "libvirt", "images_rbd_pool: vms, cpu_mode: custom, cpu_models: [a, b]"),
    with_option("nova", "DEFAULT", "debug: 'Yes', cpu_allocation_ratio: 4, quantum: {unchecked: x}"),
], ids=range(5))
def test_sound_settings_get_no_warning(check, text):
    assert check(text) == (0, [])


@pytest.mark.parametrize(("text", "lines", "said"), [
    (f"~~~ yml\n{CLOUD}~~~\n", [1, 28], "Markdown code fence"),
    (CLOUD.replace("release: ", "release:\u202f"), [2], "narrow no-break space (U+202F)"),
    (CLOUD.replace("  cache:", "  \u200bcache:"), [19], "zero width space"),
    (CLOUD.replace("name: hv", "name: hv\u00a0"), [13], "no-break space"),
    (CLOUD.replace("100.20-", "100.1-"), [24], "floating_range includes"),
    (CLOUD.replace("messaging: {}", "messaging: false"), [25, 25], "needs the layer messaging"),
], ids=range(6))
def test_an_error_has_its_line_and_its_cause(check, text, lines, said):
    code, found = check(text)
    assert (code, [line for line, _ in found][:len(lines)]) == (1, lines)
    assert said in found[0][1]


@pytest.mark.parametrize("command", ["check", "render"])
def test_the_error_of_a_layer_is_printed_with_its_line(check, capsys, command):
    check(CLOUD.replace("100.20-", "100.1-"))
    assert cli.run([command, "c.yaml"]) == 1
    assert capsys.readouterr().err.startswith("c.yaml:24:5: layers.ovn: floating_range")


def test_a_warning_is_printed_with_its_line(check, capsys):
    check(PAIR.replace("7701", "22"))
    assert cli.run(["check", "c.yaml"]) == 0
    assert "\n  at c.yaml:13:" in capsys.readouterr().out


@pytest.mark.parametrize(("example", "release"), [("everything", "Epoxy"), ("three-controllers-zed", "Zed")])
def test_the_values_that_fournines_writes_have_their_types(example, release):
    wrong, typed = [], 0
    for file in next(iter(load(EXAMPLES / f"{example}.yaml").blueprint_with_placeholders().files.values())):
        if (service := Path(file.path).parent.name) and file.path.endswith((f"/{service}.conf",
                                                                            "-api.conf")) \
                and service in ("keystone", "glance", "nova", "neutron", "cinder", "heat", "octavia"):
            for section in ini.parse(file.content.decode(), ini.Dialect.OSLO).sections:
                for entry in section.entries:
                    kind = types_of(service, release).get((section_of(section.name), entry.key), OptionType())
                    typed += kind != OptionType()
                    wrong += [(service, entry.key)] if expected(kind, entry.value or "") else []
    assert typed > 15
    assert not wrong

"""``rotate ceph-keys``: which instances migrate when, and what libvirt's hook does to them."""

from __future__ import annotations

import asyncio
import subprocess
from dataclasses import replace
from xml.etree.ElementTree import fromstring

import pytest

from fournines import api
from fournines.blueprint.snapshot import Gone, Snapshot
from fournines.errors import Refused
from fournines.layers.common import backends
from fournines.layers.nova_compute import ceph_keys
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.operations.operation import Apply, Context, Local
from fournines.operations.rotate import ceph_rotation
from fournines.operations.staging import work_of
from rotation.test_password_stages import EXAMPLES

KEY = "ceph.client.nova"


class Cloud:
    """Runs the stages, and moves each instance that a step migrates."""

    def __init__(self, opened):
        self.opened, self.domains, self.stuck, self.log = opened, {}, set(), []
        self.hook, self.during_apply, self.silent = "nova", lambda: None, ()

    def start(self, name, user="nova", state="active", host="cmp1"):
        secrets = frozenset({backends.libvirt_secret(self.opened.cluster, user)} if user else ())
        self.domains[name] = Domain(name, host, state, run=len(self.log), ceph_secrets=secrets)

    async def observe(self, probes, only=None):
        values = {node: {probes[0].name: tuple(each for each in self.domains.values() if each.host == node)}
                  for node in ("cmp1", "cmp2") if node not in self.silent}
        return Snapshot(values, {node: Gone("no route") for node in self.silent})

    def do(self, step):
        if "incoming migrations" in step.name:
            self.hook = "nova-interim" if "nova becomes" in step.why else "nova"
        if "live-migrate" in step.name:
            for name in set(step.do["ctl1"][0].argv) & self.domains.keys() - self.stuck:
                self.log.append(f"{name} to {self.hook}")
                self.start(name, self.hook, host={"cmp1": "cmp2", "cmp2": "cmp1"}[self.domains[name].host])

    def rotate(self, skipped=(), lost=""):
        async def run():
            context = Context(self.opened, {}, skipped=skipped)
            context.observe = self.observe
            [(_, operation)] = ceph_rotation.parts(context.site, {KEY}, lost)
            for stage in await operation.stages(context):
                if isinstance(stage, Local):
                    await stage.run(context)
                    context.reload()
                elif isinstance(stage, Apply):
                    self.during_apply()
                else:
                    for step in work_of(context, stage).steps:
                        self.do(step)

        asyncio.run(run())

    def key(self):
        return self.opened.secrets(self.opened.store())[KEY]


@pytest.fixture
def cloud(tmp_path, monkeypatch):
    async def nothing(*_):
        pass

    for name in ("require_settled", "pending_changes"):
        monkeypatch.setattr(ceph_rotation, name, nothing)
    (tmp_path / "cluster.yaml").write_text((EXAMPLES / "cloud.yaml").read_text())
    return Cloud(api.load(tmp_path / "cluster.yaml"))


def test_only_running_instances_on_ceph_move_and_one_that_starts_late_moves_first(cloud):
    cloud.start("web")
    cloud.start("local", user="")
    cloud.start("off", state="stopped")
    cloud.during_apply, before = lambda: cloud.start("late", host="cmp2"), cloud.key()
    cloud.rotate()
    assert cloud.log == ["web to nova-interim", "late to nova", "web to nova"]
    assert cloud.key() != before


def test_the_key_stays_while_an_instance_has_it(cloud):
    cloud.start("web")
    cloud.stuck, before = {"web"}, cloud.key()
    with pytest.raises(Refused, match=r"still have the former keys: web \(active on cmp1\)"):
        cloud.rotate()
    assert cloud.key() == before


def test_a_suspended_instance_keeps_the_interim_users_and_the_next_run_makes_no_further_key(cloud):
    def suspend():
        cloud.domains["web"] = replace(cloud.domains["web"], state="suspended")

    cloud.start("web")
    cloud.during_apply = suspend
    with pytest.raises(Refused, match=r"web \(suspended on cmp2\)"):
        cloud.rotate()
    halfway = cloud.key()
    cloud.start("web", "nova-interim")
    cloud.during_apply = lambda: None
    cloud.rotate()
    assert (cloud.log, cloud.key()) == (["web to nova-interim", "web to nova"], halfway)


def test_only_the_compute_that_was_broken_into_may_be_unreachable(cloud):
    cloud.silent, before = ("cmp2",), cloud.key()
    with pytest.raises(Refused, match="cannot tell which instances cmp2 runs"):
        cloud.rotate()
    with pytest.raises(Refused, match="instances on cmp2 may be running"):
        cloud.rotate(skipped=("cmp2",))
    assert cloud.key() == before
    cloud.rotate(skipped=("cmp2",), lost="cmp2")
    assert cloud.key() != before


def test_the_hook_changes_only_this_cluster_s_logins_and_only_in_a_migration(cloud):
    cluster = cloud.opened.cluster
    own, interim = (backends.libvirt_secret(cluster, user) for user in ("nova", "nova-interim"))
    disks = "".join(f"<auth username='nova'>\n  <secret type='ceph' uuid='{each}'/>\n</auth>"
                    for each in (own, "another", own))

    def filtered(operation):
        command = ("sh", "-c", ceph_keys.hook(cluster, {"nova": "nova-interim"}), "hook", "guest", operation)
        return subprocess.run(command, input=f"<domain>{disks}</domain>", capture_output=True, text=True,
                              check=True).stdout

    logins = [(auth.get("username"), auth[0].get("uuid")) for auth in fromstring(filtered("migrate"))]  # noqa: S314
    assert logins == [("nova-interim", interim), ("nova", "another"), ("nova-interim", interim)]
    assert filtered("start") == ""

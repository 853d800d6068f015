"""The running OpenStack services, and real-time scheduling."""

from __future__ import annotations

import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from fournines.layers import nftables
from lab.agents_on_node import runs_the_real_service, ship
from lab.conftest import connect, eventually, on
from lab.controlplane import ControlPlane
from lab.rest import GLANCE, new_member
from lab.slow_upload import uploaded_slowly, writes
from lab.three_controllers import NODES

pytestmark = pytest.mark.on_lab("controllers")


def test_latency_critical_daemons_get_real_time_priority_if_allowed(plane: ControlPlane) -> None:
    """A starved Galera member would be evicted. One that is denied the priority still joins."""
    refused = "/run/systemd/system/mariadb.service.d/zz-refused.conf"
    anew = "systemctl daemon-reload && systemctl restart mariadb"

    def runs_ahead(node: str, program: str) -> bool:
        each = f"for pid in $(pidof {program}); do chrt --all-tasks --pid $pid; done"
        return "SCHED_RR" in on(plane.lab, node, "sh", "-c", each)

    attempt = "systemd-run --quiet --wait chrt --rr 1 true && echo allowed || true"
    allowed = on(plane.lab, "ctl3", "sh", "-c", attempt) == "allowed"
    seen = {runs_ahead(node, program) for node in NODES for program in ("mariadbd", "keepalived")}
    assert seen == {allowed}
    on(plane.lab, "ctl3", "sh", "-c",
       f"mkdir -p ${{0%/*}} && printf '[Service]\\nLimitRTPRIO=0\\nAmbientCapabilities=\\n' > $0 && {anew}",
       refused)
    plane.wait_healthy()
    assert not runs_ahead("ctl3", "mariadbd")
    assert on(plane.lab, "ctl3", "journalctl", "--unit=mariadb", "--grep=scheduling was refused")
    on(plane.lab, "ctl3", "sh", "-c", f"rm $0 && {anew}", refused)
    plane.wait_healthy()
    assert runs_ahead("ctl3", "mariadbd") is allowed


@pytest.mark.only_on("zed")
def test_keystones_master_process_has_no_connection_to_inherit(
        plane: ControlPlane) -> None:
    """Two workers that share a connection read each other's responses."""
    plane.wait_healthy()
    master = on(plane.lab, "ctl1", "systemctl", "show", "--property=MainPID", "--value", "keystone.service")
    connections = on(plane.lab, "ctl1", "ss", "--no-header", "--tcp", "--numeric", "--processes", "state",
                     "established")
    assert '"uwsgi_python3"' in connections
    assert f"pid={master}," not in connections
    assert on(plane.lab, "ctl1", "ls", f"/proc/{master}/task").split() == [master]


@pytest.mark.only_on("zed")
def test_keystone_loads_saml_schemas_on_first_use(plane: ControlPlane) -> None:
    evaluate = """if True:
        import runpy
        runpy.run_path("/usr/lib/fournines/keystone_wsgi.py")
        from saml2.xml.schema import XMLSchemaError, schema_saml_assertion
        before = [*vars(schema_saml_assertion)]
        try:
            schema_saml_assertion.validate('<Assertion xmlns="urn:oasis:names:tc:SAML:2.0:assertion"/>')
        except XMLSchemaError as problem:
            print(before, problem.reason)
        """
    said = on(plane.lab, "ctl1", "runuser", "-u", "keystone", "--", "python3", "-c", evaluate)
    assert said.splitlines()[-1].startswith("['_make'] missing required attribute")


@pytest.mark.only_on("2026.2", "2026.1")
def test_a_refused_upload_gets_its_answer(plane: ControlPlane) -> None:
    """The body is larger than the sockets' buffers, so HAProxy must read it after Glance has closed."""
    with new_member(plane) as member:
        for _ in range(15):   # through each controller, and a lost response is a race
            body = (bytes(1 << 20) for _ in range(100))
            assert member.send("PUT", GLANCE, f"/v2/images/{uuid.uuid4()}/file", body).status == 404


@pytest.mark.quick
def test_an_image_is_readable_on_every_node(plane: ControlPlane) -> None:
    lab = plane.lab
    content = "image " * 1000
    on(lab, "ctl1", "sh", "-c", f"printf '{content}' > /var/lib/glance/images/probe")
    for node in NODES:
        assert on(lab, node, "cat", "/var/lib/glance/images/probe") == content.strip()
    on(lab, "ctl2", "rm", "/var/lib/glance/images/probe")


DROP_INS = "/run/systemd/system/glance-api.service.d"
READ_ONLY = f"printf '[Service]\\nReadOnlyPaths=/var/lib/glance\\n' > {DROP_INS}/zz-read-only.conf"
ANEW = "systemctl daemon-reload && systemctl restart glance-api"
SIGNAL_MOUNT = ("systemctl", "kill", "--kill-whom=main", "fournines-images", "--signal")


def last_check(plane: ControlPlane) -> str:
    """The last line that ctl3's synthetic checks have logged."""
    return on(plane.lab, "ctl3", "journalctl", "--unit=fournines-errands", "--lines=1", "--output=cat")


@pytest.mark.parametrize(("fault", "undo", "why"), [
    (f"mkdir -p {DROP_INS} && {READ_ONLY} && {ANEW}", f"rm {DROP_INS}/zz-read-only.conf && {ANEW}",
     "images is read-only"),
    ("systemctl stop fournines-images", "systemctl start fournines-images", "its volume is not mounted"),
], ids=["read-only", "not mounted"])
def test_a_glance_that_cannot_store_images_gets_no_requests(plane: ControlPlane, fault: str, undo: str,
                                                            why: str) -> None:
    """It can still list images."""
    plane.wait_healthy()
    on(plane.lab, "ctl3", "sh", "-c", fault)
    eventually(lambda: last_check(plane).endswith(why), "found out")
    asked = "exec 3<>/dev/tcp/192.168.42.13/9201 && echo glance >&3 && timeout 5 cat <&3"
    assert on(plane.lab, "ctl3", "bash", "-c", asked) == "0%"
    on(plane.lab, "ctl3", "sh", "-c", undo)
    plane.wait_healthy()
    assert on(plane.lab, "ctl3", "bash", "-c", asked) == "100%"


@pytest.fixture
def ctl3_without_firewall(plane: ControlPlane) -> Iterator[None]:
    """The firewall lets no client reach a member directly."""
    plane.wait_healthy()
    on(plane.lab, "ctl3", "systemctl", "stop", nftables.UNIT)
    yield
    on(plane.lab, "ctl3", "systemctl", "start", nftables.UNIT)


@pytest.mark.only_on("2026.2", "2026.1", "2025.1")
def test_uploads_avoid_a_glance_with_hung_storage(plane: ControlPlane) -> None:
    plane.wait_healthy()
    on(plane.lab, "ctl3", *SIGNAL_MOUNT, "STOP")
    try:
        eventually(lambda: last_check(plane).endswith("images does not answer"), "found out")
        time.sleep(3)   # HAProxy's agent checks run every second
        with ThreadPoolExecutor() as clients:
            uploads = [clients.submit(uploaded_slowly, plane, "192.168.42.101", lambda image: None)
                       for _ in NODES]
    finally:
        on(plane.lab, "ctl3", *SIGNAL_MOUNT, "CONT")
    assert [each.result() for each in uploads] == ["active"] * len(NODES)


@pytest.mark.only_on("zed")   # without its wrapper, the uploads block Glance's worker
@pytest.mark.usefixtures("ctl3_without_firewall")
def test_a_glance_with_hung_storage_is_drained_and_finishes_its_uploads(
        plane: ControlPlane) -> None:
    """It has more uploads than workers and still answers health checks. Marking it down would cut them."""
    begun: list[str] = []
    with ThreadPoolExecutor() as clients:
        on(plane.lab, "ctl3", *SIGNAL_MOUNT, "STOP")
        try:
            uploads = [clients.submit(uploaded_slowly, plane, "192.168.42.13", begun.append)
                       for _ in range(3)]
            eventually(lambda: len(begun) == len(uploads), "all under way")
            eventually(lambda: last_check(plane).endswith("images does not answer"), "found out")
            with connect(plane.lab, "192.168.42.13", 9292) as asking:
                asking.sendall(b"GET /healthcheck HTTP/1.0\r\n\r\n")
                assert b" 200 " in asking.recv(100)
        finally:
            on(plane.lab, "ctl3", *SIGNAL_MOUNT, "CONT")
    assert [each.result() for each in uploads] == ["active"] * 3


@pytest.mark.quick
def test_an_upload_is_synced_on_every_brick(plane: ControlPlane) -> None:
    """Counts the calls, because a container's power loss does not drop the page cache."""
    plane.wait_healthy()
    profile = ("gluster", "volume", "profile", "images")
    on(plane.lab, "ctl1", *profile, "start")
    try:
        on(plane.lab, "ctl1", *profile, "info", "clear")
        assert uploaded_slowly(plane, "192.168.42.101", lambda image: None) == "active"
        asked = on(plane.lab, "ctl1", *profile, "info", "cumulative")
    finally:
        on(plane.lab, "ctl1", *profile, "stop")
    assert asked.split().count("FSYNC") == len(NODES), asked


def test_a_restarted_service_finishes_its_requests(plane: ControlPlane) -> None:
    before: dict[str, str] = {}

    def process(node: str) -> str:
        return on(plane.lab, node, "systemctl", "show", "--property=MainPID", "--value", "glance-api.service")

    def restart(image: str) -> None:
        eventually(lambda: any(writes(plane.lab, node, image) for node in NODES), "its first bytes")
        (node,) = (node for node in NODES if writes(plane.lab, node, image))
        before[node] = process(node)
        on(plane.lab, node, "systemctl", "restart", "--no-block", "glance-api.service")

    assert uploaded_slowly(plane, "192.168.42.101", restart) == "active"
    ((node, old),) = before.items()
    eventually(lambda: process(node) not in ("0", old), "its new process")
    plane.wait_healthy()


@pytest.mark.parametrize(("agent", "unit", "port"), [("keystone", "keystone.service", 5000),
                                                      ("glance-api", "glance-api.service", 9292)])
@pytest.mark.only_on("zed")
def test_a_resource_agent_runs_the_real_service(plane: ControlPlane, agent: str, unit: str,
                                                port: int) -> None:
    ship(plane.lab, "ctl1", (agent,))
    parameters = {"unit": unit, "url": f"http://192.168.42.11:{port}"}
    runs_the_real_service(plane.lab, "ctl1", agent, parameters)
    plane.wait_healthy()


@pytest.mark.quick
def test_glance_offers_no_import_by_url(plane: ControlPlane) -> None:
    offered = plane.run("lab", "run", "--", "openstack", "image", "import", "info", "-fjson")
    assert offered.data == {"import-methods": ["glance-direct", "copy-image"]}

"""All nodes lose power, and with it their page caches, right after an image and a queue were acknowledged."""

from __future__ import annotations

import os
import time
from concurrent.futures import ThreadPoolExecutor

from fournines.layers.openstack.services.glance import PORT as GLANCE
from lab.controlplane import DEPLOY_TIMEOUT_S, EXAMPLE, changed, only_machines
from lab.slow_upload import api_client, api_request, new_image
from lab.stalls import VIP
from lab.test_takeover import use_queue

# User-Mode Linux is slow, and cannot run the firewall.
CHANGES = {"cluster: demo": "cluster: powerloss", "recover_within: 5s": "recover_within: 60s",
           "{backend_clients: [192.168.42.254]}": "false", "glance]": "glance], workers: 1"}


def test_an_image_and_a_new_queue_survive(can_host, tmp_path):
    with only_machines(tmp_path, changed(EXAMPLE.read_text(), CHANGES), "--own-kernel") as plane:
        applied = plane.run("apply", plane.file, timeout_s=DEPLOY_TIMEOUT_S)
        assert applied.code == 0, applied.out + applied.err
        machines, content = plane.lab.machines, os.urandom(1 << 20)
        image, signed = new_image(plane, VIP)
        acknowledged = {}

        def parts():
            """The queue is declared during the upload, so that both end at nearly the same time."""
            yield content[:-1]
            use_queue(plane, "ctl1", "just before")
            acknowledged["queue"] = time.monotonic()
            yield content[-1:]

        api_request(plane, VIP, GLANCE, "PUT", f"{image}/file", parts(),
                    {**signed, "Content-Type": "application/octet-stream"})
        acknowledged["image"] = time.monotonic()
        with ThreadPoolExecutor() as hands:
            list(hands.map(lambda machine: machine.power_off(), machines))
        print({name: f"off {time.monotonic() - at:.1f} s later" for name, at in acknowledged.items()})
        plane.lose_all_power(timeout_s=1800)

        with api_client(plane, VIP, GLANCE) as client:
            client.request("GET", f"{image}/file", headers=signed)
            assert client.getresponse().read() == content
        assert use_queue(plane, "ctl2") == "just before"

"""Runs on a node, for test_failover.py: write a counter to each object of an RBD image, or read them.

Arguments: write or read, the image in the pool volumes, its number of objects, and the seconds to run. Prints
a line for each success: the object, the value, and when a write ended or a read began."""

import itertools
import os
import sys
import threading
import time

import rados
import rbd

mode, name, objects, seconds = sys.argv[1], sys.argv[2], int(sys.argv[3]), float(sys.argv[4])
cluster = rados.Rados(conffile="/etc/ceph/ceph.conf", conf={"rbd_cache": "false"})
cluster.connect()
image = rbd.Image(cluster.open_ioctx("volumes"), name, read_only=mode == "read")
OBJECT_BYTES = image.stat()["obj_size"]


def work(number):
    for value in itertools.count(1):
        at_s = time.time()
        if mode == "write":
            image.write(value.to_bytes(8), number * OBJECT_BYTES)
            seen, at_s = value, time.time()
        else:
            seen = int.from_bytes(image.read(number * OBJECT_BYTES, 8))
        os.write(1, f"{number} {seen} {at_s}\n".encode())
        time.sleep(0.2)


for each in range(objects):   # a thread each, because a request to an unreachable OSD never returns
    threading.Thread(target=work, args=(each,), daemon=True).start()
time.sleep(seconds)
os._exit(0)

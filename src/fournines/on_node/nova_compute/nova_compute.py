"""nova-compute of 2026.2, whose stop ends as soon as its tasks have.

With Eventlet, the libvirt driver runs two endless loops in Nova's default executor. A stop waits for that
executor, and so always for the whole of ``manager_shutdown_timeout``. This runs the loops outside it.

Installed as /usr/lib/fournines/bin/nova-compute, with Nova's Python as its interpreter.
"""

import sys
from importlib import import_module
from types import SimpleNamespace
from typing import Any

main = import_module("nova.cmd.compute").main   # first, because it applies Eventlet's patches
_host: Any = import_module("nova.virt.libvirt.host")
_spawn = import_module("eventlet").spawn
_host.thread_pool_factory = SimpleNamespace(**{**vars(_host.thread_pool_factory), "spawn": _spawn})

if __name__ == "__main__":
    sys.exit(main())

"""designate-central of Designate 22, whose locks hold across controllers.

The stock program starts its RPC server before it forks, and only the child connects to etcd. This one leaves
both to the child, as Designate 23 does.

Installed as /usr/lib/fournines/bin/designate-central, with Designate's Python as its interpreter.
"""

import sys
from importlib import import_module
from typing import Any

main = import_module("designate.cmd.central").main
_Service: Any = import_module("designate.central.service").Service
_init_host, _start = _Service.init_host, _Service.start


def _start_with_rpc(service: object) -> None:
    _init_host(service)
    _start(service)


_Service.init_host, _Service.start = lambda service: None, _start_with_rpc

if __name__ == "__main__":
    sys.exit(main())

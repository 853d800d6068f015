"""ceilometer-polling of 2026.2, which can poll Cinder.

Ceilometer gives its configuration to openstacksdk, which disables each service that has no registered section
there. Ceilometer registers none for Cinder. Its other clients do not pass the configuration.

Installed as /usr/lib/fournines/bin/ceilometer-polling, with Ceilometer's Python as its interpreter.
"""

import sys
from importlib import import_module
from types import SimpleNamespace
from typing import Any

main = import_module("ceilometer.cmd.polling").main
_client: Any = import_module("ceilometer.cinder_client")
_Stock = _client.connection.Connection


def _connect(**arguments: Any) -> Any:
    del arguments["oslo_conf"], arguments["service_types"]
    return _Stock(**arguments)


_client.connection = SimpleNamespace(Connection=_connect)

if __name__ == "__main__":
    sys.exit(main())

"""nova-conductor, which claims each build while it chooses a compute for it.

A build stays in BUILD for ever if its conductor dies, or loses its connection to the database. The claim lets
the work watchdog tell that from a build that is slow or queued.

Installed as /usr/lib/fournines/bin/nova-conductor, with Nova's Python as its interpreter.
"""

import sys
from collections.abc import Callable, Iterable
from importlib import import_module
from typing import Any

main = import_module("nova.cmd.conductor").main   # first, because it may apply Eventlet's patches

from fournines.on_node.openstack import build_claims  # noqa: E402

_Tasks: Any = import_module("nova.conductor.manager").ComputeTaskManager
_Computes: Any = import_module("nova.compute.rpcapi").ComputeAPI
_schedule, _reschedule = _Tasks.schedule_and_build_instances, _Tasks.build_instances
_send = _Computes.build_and_run_instance


def _with_claims(servers: Iterable[str], work: Callable[[], None]) -> None:
    build_claims.create_table()
    with build_claims.holding() as holder:
        for server in servers:
            holder.claim(server)
        work()


def schedule_and_build_instances(self: Any, context: Any, build_requests: Any, **others: Any) -> None:
    _with_claims((request.instance_uuid for request in build_requests),
                 lambda: _schedule(self, context, build_requests, **others))


def build_instances(self: Any, context: Any, instances: Any, **others: Any) -> None:
    """A compute has handed the build back."""
    _with_claims((instance.uuid for instance in instances),
                 lambda: _reschedule(self, context, instances, **others))


def build_and_run_instance(self: Any, context: Any, instance: Any, **others: Any) -> None:
    build_claims.release(instance.uuid)
    _send(self, context, instance, **others)


_Tasks.schedule_and_build_instances, _Tasks.build_instances = schedule_and_build_instances, build_instances
_Computes.build_and_run_instance = build_and_run_instance

if __name__ == "__main__":
    sys.exit(main())

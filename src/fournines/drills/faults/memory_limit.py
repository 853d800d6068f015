"""Raises a broker's memory alarm by lowering its limit at run time.

No memory is used. As with a leak, a restart of the broker ends it. See ``set_vm_memory_high_watermark`` in
rabbitmqctl(8).
"""

from __future__ import annotations

from fournines.layers.rabbitmq.health import asking

RAISE = "vm_memory_monitor:set_vm_memory_high_watermark({absolute, 1000000})."
CLEAR = ("{ok, Limit} = application:get_env(rabbit, vm_memory_high_watermark), "
         "vm_memory_monitor:set_vm_memory_high_watermark(Limit).")
PROBE = 'io:format("~s", [lists:keymember({resource_limit, memory, node()}, 1, rabbit_alarm:get_alarms())]).'
_FED = 'expressions=$1; shift; printf "%s\\n" "$expressions" | "$@"'


def asked(address: str, expressions: str) -> tuple[str, ...]:
    """One command, as the undo timer needs, that evaluates Erlang expressions in the broker at this address.

    ``rabbitmqctl`` would use seconds of CPU during the measurement.
    """
    question = asking(address)
    return ("runuser", f"--user={question.user}", "--", "sh", "-c", _FED, "sh", expressions, *question.argv)

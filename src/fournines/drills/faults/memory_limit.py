"""A broker's memory alarm, without taking any memory: its limit is lowered while it runs. Like a leak, that
ends with the broker. Erlang for ``asked``; see rabbitmqctl(8), ``set_vm_memory_high_watermark``."""

from __future__ import annotations

from fournines.layers.messaging.health import asking

RAISE = "vm_memory_monitor:set_vm_memory_high_watermark({absolute, 1000000})."
CLEAR = ("{ok, Limit} = application:get_env(rabbit, vm_memory_high_watermark), "
         "vm_memory_monitor:set_vm_memory_high_watermark(Limit).")
LOOK = 'io:format("~s", [lists:keymember({resource_limit, memory, node()}, 1, rabbit_alarm:get_alarms())]).'
_FED = 'expressions=$1; shift; printf "%s\\n" "$expressions" | "$@"'


def asked(address: str, expressions: str) -> tuple[str, ...]:
    """One command, as a timer needs it, that has the broker at this address evaluate them. ``rabbitmqctl``
    would take seconds of the processors that are being measured."""
    question = asking(address)
    return ("runuser", f"--user={question.user}", "--", "sh", "-c", _FED, "sh", expressions, *question.argv)

"""ocf:openstack:ceilometer-agent-central: Telemetry's central polling agent."""

from __future__ import annotations

from fournines.on_node.ocf.agent import Parameter
from fournines.on_node.ocf.reporting import ReportingAgent, waits
from fournines.on_node.ocf.service import configuration, units
from fournines.on_node.ocf.unit import Process

SILENCE_S = 1200   # four times the interval of Debian's polling.yaml


class CeilometerAgentCentral(ReportingAgent):
    """It is idle between polls, and connects to the broker only when it has samples to send."""

    name = "ceilometer-agent-central"
    short = "OpenStack Telemetry central agent (Ceilometer)"
    about = ("Runs the central agent through its systemd unit. The monitor fails if its processes are "
             "suspended, or idle for several polling intervals.")
    parameters = (configuration("/etc/ceilometer/ceilometer.conf"), units("ceilometer-agent-central.service"),
                  Parameter("silent_for", "integer", str(SILENCE_S), "Maximum idle time in seconds",
                            "Must exceed the longest polling interval, because the agent is idle between "
                            "polls."))
    program = "ceilometer-polling"
    always_connected = False

    def movements(self, processes: list[Process]) -> dict[str, int]:
        return {"the_agent": sum(waits(process, every_thread=True) for process in processes)}


AGENT = CeilometerAgentCentral()

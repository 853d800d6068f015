"""The agents of Debian 13's fence-agents 4.16.0, each with its own package.

The package fence-agents would install them all, with the client libraries of several public clouds.
"""

from __future__ import annotations

# Agents whose package has their name.
_NAMESAKES = """
    ack_manual aliyun alom amt apc apc_snmp aws azure_arm bladecenter brocade cdu cisco_mds cisco_ucs
    compute crosslink cyberpower_ssh docker drac drac5 dummy eaton_snmp eaton_ssh ecloud emerson eps gce
    hds_cb heuristics_ping hpblade ibm_powervs ibm_vpc ibmblade ibmz ifmib ilo2 ilo_moonshot ilo_mp ilo_ssh
    intelmodular ipdu ipmilan ironic kdump kubevirt ldom lpar mpath netio nutanix_ahv openstack ovh ovm
    powerman pve raritan raritan_px3 rcd_serial redfish rhevm rsa rsb sanbox2 sbd scsi skalar vbox virsh
    vmware vmware_rest vmware_soap vmware_vcloud wti xenapi"""
_OTHERS = {
    "apc-snmp": "tripplite_snmp",
    "compute": "evacuate",
    "eps": "epsr2",
    "ilo-ssh": "ilo3_ssh ilo4_ssh ilo5_ssh",
    "ilo2": "ilo",
    "ipmilan": "idrac ilo3 ilo4 ilo5 imm ipmilanplus",
    "lindy-pdu": "lindypdu",
    "zvm": "zvmip",
}
_PACKAGES = {**{agent: agent.replace("_", "-") for agent in _NAMESAKES.split()},
             **{agent: package for package, agents in _OTHERS.items() for agent in agents.split()}}
# Programs that a package runs but does not depend on. ipmitool is a dependency, and also tells the lab that
# an agent speaks IPMI.
_HELPERS = {"cdu": ("telnet",), "emerson": ("snmp",), "ilo-ssh": ("telnet",), "ipmilan": ("ipmitool",),
            "sanbox2": ("telnet",)}

FENCE_AGENTS = {f"fence_{agent}": (f"fence-agents-{package}", *_HELPERS.get(package, ()))
                for agent, package in sorted(_PACKAGES.items())}

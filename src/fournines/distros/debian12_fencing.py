"""The agents in Debian 12's fence-agents 4.12.1, and the packages of the programs that they run."""

from __future__ import annotations

_AGENTS = """
    ack_manual aliyun alom amt apc apc_snmp aws azure_arm bladecenter brocade cdu cisco_mds cisco_ucs
    compute crosslink cyberpower_ssh docker drac drac5 dummy eaton_snmp ecloud emerson eps evacuate gce
    hds_cb heuristics_ping hpblade ibm_powervs ibm_vpc ibmblade ibmz idrac ifmib ilo ilo2 ilo3 ilo3_ssh ilo4
    ilo4_ssh ilo5 ilo5_ssh ilo_moonshot ilo_mp ilo_ssh imm intelmodular ipdu ipmilan ipmilanplus ironic
    kdump kubevirt ldom lindypdu lpar mpath netio openstack ovh powerman pve raritan raritan_px3 rcd_serial
    redfish rhevm rsa rsb sanbox2 sbd scsi skalar tripplite_snmp vbox virsh vmware vmware_rest vmware_soap
    vmware_vcloud wti xenapi zvmip"""
# fence-agents depends on none of these.
_HELPERS = {
    "amtterm": "amt",
    "gnutls-bin": "ilo ilo2",
    "inetutils-telnet": """
        apc bladecenter brocade cdu drac drac5 hds_cb hpblade ilo3_ssh ilo4_ssh ilo5_ssh ilo_mp ilo_ssh
        netio raritan raritan_px3 rsa rsb sanbox2 wti""",
    "ipmitool": "idrac ilo3 ilo4 ilo5 imm ipmilan ipmilanplus",
    "openssh-client": """
        alom apc bladecenter brocade cyberpower_ssh drac5 hds_cb hpblade ilo3_ssh ilo4_ssh ilo5_ssh
        ilo_moonshot ilo_mp ilo_ssh ldom lpar raritan_px3 rsa rsb vbox virsh vmware wti""",
    "sg3-utils": "scsi",
    "snmp": """
        apc_snmp cisco_mds eaton_snmp emerson ibmblade ifmib intelmodular ipdu lindypdu tripplite_snmp""",
}

FENCE_AGENTS = {
    f"fence_{agent}": tuple(package for package, users in _HELPERS.items() if agent in users.split())
    for agent in _AGENTS.split()}

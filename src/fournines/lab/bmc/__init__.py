"""The lab's BMC, which fence agents use to power machines off and on through Redfish or IPMI."""

"""The lab's Redfish BMC, which fence agents use to power machines off and on."""

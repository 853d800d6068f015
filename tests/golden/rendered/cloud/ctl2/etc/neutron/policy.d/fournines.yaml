# Managed by Fournines; edits here are lost: change the cluster file, then run: fournines apply
"get_network:provider:network_type": "rule:admin_only or role:compute-host"
"get_network:provider:physical_network": "rule:admin_only or role:compute-host"
"get_network:provider:segmentation_id": "rule:admin_only or role:compute-host"
"get_network:segments": "rule:admin_only or role:compute-host"
"get_port:resource_request": "rule:admin_only or role:compute-host"
"get_floatingip": "rule:admin_only or role:compute-host or (role:reader and project_id:%(project_id)s)"

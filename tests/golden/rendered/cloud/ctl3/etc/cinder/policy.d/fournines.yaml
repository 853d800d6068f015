# Managed by Fournines; edits here are lost: change the cluster file, then run: fournines apply
"context_is_admin": "role:admin or role:compute-host"
"admin_api": "(is_admin:True and not role:compute-host) or (role:admin and is_admin_project:True)"
"admin_or_owner": "(is_admin:True and not role:compute-host) or (role:admin and is_admin_project:True) or project_id:%(project_id)s"
"volume:attachment_delete": "rule:xena_system_admin_or_project_member or role:compute-host"

# Managed by Fournines; edits here are lost: change the cluster file, then run: fournines apply
"tasks_api_access": "!"

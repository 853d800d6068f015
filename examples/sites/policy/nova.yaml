# Only administrators may shelve instances.
"os_compute_api:os-shelve:shelve": "role:admin"

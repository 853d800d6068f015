"os_compute_api:os-shelve:shelve": "rule:context_is_admin"

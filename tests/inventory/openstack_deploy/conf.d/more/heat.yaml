orchestration_hosts:
  extra1:
    ip: 172.29.236.99
key-manager_hosts:
  extra1:
    ip: 172.29.236.99

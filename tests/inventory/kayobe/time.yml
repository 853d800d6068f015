chrony_ntp_servers:
  - server: ntp.example.net

operator_user: operator
chrony_servers: [ntp.example.net]

netdata_enabled: true

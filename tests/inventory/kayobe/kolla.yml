kolla_enable_ovn: true
kolla_enable_cinder: true
kolla_enable_heat: false
kolla_enable_barbican: true
kolla_docker_namespace: site

---
haproxy_keepalived_external_vip_cidr: 198.51.100.10/25
haproxy_keepalived_internal_vip_cidr: "{{ internal_lb_vip_address }}/32"
security_ntp_servers: [ntp1.example.org, ntp2.example.org]
devices: [/dev/disk/by-path/pci-0000:3b:00.0-nvme-1]
lxc_container_backing_store: dir
nova_nova_conf_overrides:
  DEFAULT:
    ram_allocation_ratio: 1.0
    reserved_host_cpus: "{{ ansible_facts['processor_vcpus'] // 8 }}"
  filter_scheduler:
    enabled_filters: [ComputeFilter, ImagePropertiesFilter]

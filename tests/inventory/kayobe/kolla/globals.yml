glance_backend_ceph: true
cinder_backend_ceph: true
nova_backend_ceph: true
enable_cinder_backup: false

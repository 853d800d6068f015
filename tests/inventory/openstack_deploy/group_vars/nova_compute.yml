nova_libvirt_images_rbd_pool: vms
nova_cpu_mode: custom

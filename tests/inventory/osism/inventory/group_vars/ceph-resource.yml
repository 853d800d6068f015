ceph_osd_devices:
  nvme1n1:
  nvme2n1:

"""Services as they are with another back end: Ceph or OVN."""

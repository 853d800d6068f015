inner_ips:
  head1: 10.41.1.1
  head2: 10.41.1.2
  head3: 10.41.1.3
  hv1: 10.41.1.9
ssh_ips:
  head1: 10.40.0.1
  head2: 10.40.0.2
  head3: 10.40.0.3
  hv1: 10.40.0.9
front_ips:
  head1: 198.51.100.21
  head2: 198.51.100.22
  head3: 198.51.100.23
overlay_ips:
  head1: 10.43.2.31
  head2: 10.43.2.32
  head3: 10.43.2.33
  hv1: 10.43.2.39

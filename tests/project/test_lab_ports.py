"""The comparison of a node's sockets with the reference page, which lab tests rely on."""

from lab.exposure import not_in_reference

SOCKETS = """\
udp UNCONN 0 0 [::1]:323 [::]:* users:(("chronyd",pid=1,fd=5))
udp UNCONN 0 0 0.0.0.0:6081 0.0.0.0:*
udp UNCONN 0 0 0.0.0.0:5000 0.0.0.0:*
tcp LISTEN 0 128 [::]:22 [::]:* users:(("sshd",pid=2,fd=3))
tcp LISTEN 0 128 192.168.52.11:6803 0.0.0.0:* users:(("ceph-osd",pid=3,fd=3))
tcp LISTEN 0 128 127.0.0.1:8404 0.0.0.0:*
tcp LISTEN 0 128 *:8404 *:*
tcp LISTEN 0 100 0.0.0.0:6083 0.0.0.0:* users:(("proxy",pid=4,fd=3))
"""


def test_the_port_its_protocol_the_role_and_loopback_must_match_a_row():
    """6083, Nova's serial proxy, is in the range of the computes' consoles."""
    assert not_in_reference(SOCKETS, ("controller", "gateway")) == {
        "udp 0.0.0.0:5000", "tcp *:8404", 'tcp 0.0.0.0:6083 users:(("proxy",pid=4,fd=3))'}

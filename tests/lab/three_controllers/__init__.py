"""examples/three-controllers.yaml in a lab, operated through the command line.

The tests share the lab ``controllers``, which has TLS and the firewall.
"""

NODES = ("ctl1", "ctl2", "ctl3")

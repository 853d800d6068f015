"""examples/three-controllers.yaml in a lab, operated through the command line.

All tests share one cluster for each release, and leave it healthy.
"""

NODES = ("ctl1", "ctl2", "ctl3")

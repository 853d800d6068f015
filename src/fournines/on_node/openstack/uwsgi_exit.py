"""Run Python's exit handlers when a uWSGI worker stops. uWSGI imports this, with its option ``import``.

The option ``skip-atexit-teardown`` skips them with the rest of Python's teardown. Neutron's handler takes the
worker out of OVN's hash ring, which would otherwise keep sending it a share of the events for two minutes.

Installed as /usr/lib/fournines/uwsgi_exit.py.
"""

import atexit
import sys

if "uwsgi" in sys.modules:
    sys.modules["uwsgi"].atexit = atexit._run_exitfuncs  # type: ignore[attr-defined]

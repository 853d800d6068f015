"""Rotate the Fernet keys or the certificates in the secret store."""

from __future__ import annotations

import sys
from functools import partial

from fournines.api.context import Opened
from fournines.api.operations.operation import Operation
from fournines.api.operations.rotation import renew_certificates, rotate_fernet_keys
from fournines.api.operations.running import operate


def rotate_fernet(opened: Opened) -> int:
    """Rotate the keys in the secret store. The next apply installs them. Raises ``Refused``."""
    return _run(opened, rotate_fernet_keys())


def rotate_certificates(opened: Opened) -> int:
    """Issue the certificates again in the secret store. The next apply installs them. Raises ``Refused``."""
    return _run(opened, renew_certificates())


def _run(opened: Opened, operation: Operation) -> int:
    return int(operate(opened, operation, on_notice=partial(print, file=sys.stderr)).outcome != "done")

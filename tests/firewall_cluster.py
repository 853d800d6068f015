"""An example's text with or without the firewall layer."""

from __future__ import annotations

import re


def with_firewall(text: str, settings: str | None = "{}") -> str:
    """``settings`` is the layer's value, or None for no layer."""
    layer = f"\n  firewall: {settings or 'false'}"
    return re.sub(r"(?m)^  firewall:.*\n", "", text).replace("\nlayers:", f"\nlayers:{layer}")

"""The entry point of ``fournines`` and ``python -m fournines``."""

from __future__ import annotations

import gc


def main() -> None:
    """Run the command line and exit with its code."""
    # Most objects live until the command ends. With Python's default thresholds, garbage collection during
    # imports takes a tenth of a plan's CPU time.
    gc.set_threshold(50_000, 20, 20)
    from fournines import cli

    try:
        cli.main()
    finally:
        gc.freeze()   # skip the final collection: the operating system frees the memory


if __name__ == "__main__":
    main()

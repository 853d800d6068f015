"""The rules, one function each, in files by system. Importing this package registers them all.

A new rule is a function below ``@rule`` in one of these files, with a planted fault in tests/audit. A rule
about peers, identities or waits is a row in ``dependencies/table.py`` instead.
"""

from importlib import import_module
from pkgutil import iter_modules

__all__ = sorted(module.name for module in iter_modules(__path__))

for _name in __all__:
    import_module(f"{__name__}.{_name}")

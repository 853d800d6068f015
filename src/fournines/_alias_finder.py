"""An import hook that serves the old names listed in ``_aliases.py``.

Every command loads this module, so it imports nothing that Python has not loaded already.
"""

from __future__ import annotations

import sys

from fournines._aliases import MEMBERS, MODULES, NAMES

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from importlib.machinery import ModuleSpec
    from types import CodeType, ModuleType
    from typing import Any


class AliasFinder:
    """A meta path finder for moved modules, and for modules in which something was renamed."""

    def __init__(self, root: str, modules: Mapping[str, str], names: Mapping[str, str],
                 members: Mapping[str, Mapping[str, str]] | None = None) -> None:
        self._members = {f"{root}.{module}": renamed for module, renamed in (members or {}).items()}
        self._modules = {f"{root}.{old}": f"{root}.{new}" for old, new in modules.items()}
        self._names: dict[str, dict[str, str]] = {}
        for old, new in names.items():
            module, _, name = f"{root}.{old}".rpartition(".")
            self._names.setdefault(self._current(module), {})[name] = f"{root}.{new}"

    def _current(self, module: str) -> str:
        while module in self._modules:
            module = self._modules[module]
        return module

    def find_spec(self, name: str, path: Sequence[str] | None = None,
                  target: ModuleType | None = None) -> ModuleSpec | None:
        if name in self._modules:
            from importlib.machinery import ModuleSpec

            loader: Any = _MovedModule(self._current(name))
            return ModuleSpec(name, loader)
        if name in self._names or name in self._members:
            for finder in sys.meta_path:
                if finder is not self and (spec := finder.find_spec(name, path, target)):
                    loader = _WithOldNames(spec.loader, self._names.get(name, {}),
                                           self._members.get(name, {}))
                    spec.loader = loader
                    return spec
        return None


class _MovedModule:
    """Loads the new module under the old name too. Both names are one object, so patching either works."""

    def __init__(self, new: str) -> None:
        self._new = new

    def create_module(self, spec: ModuleSpec) -> None:
        """Use a default module as a placeholder."""

    def exec_module(self, module: ModuleType) -> None:
        from importlib import import_module

        _warn(module.__name__, self._new)
        sys.modules[module.__name__] = import_module(self._new)

    def get_code(self, name: str) -> CodeType:
        """Support ``python -m OLD_NAME``."""
        from importlib.util import find_spec

        _warn(name, self._new)
        spec: Any = find_spec(self._new)
        code: CodeType = spec.loader.get_code(self._new)
        return code


class _WithOldNames:
    """Gives a module a ``__getattr__`` for its old names, and its classes and functions their old members."""

    def __init__(self, loader: Any, names: Mapping[str, str], members: Mapping[str, str]) -> None:
        self._loader, self._names, self._members = loader, names, members

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        def old_name(name: str) -> object:
            if name not in self._names:
                raise AttributeError(f"module {spec.name!r} has no attribute {name!r}")
            _warn(f"{spec.name}.{name}", self._names[name])
            return _imported(self._names[name])

        module = type(sys)(spec.name)
        vars(module)["__getattr__"] = old_name
        return module

    def exec_module(self, module: Any) -> None:
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        for old, new in self._members.items():
            path, _, keyword = old.rstrip("=)").partition("(")
            owner, _, name = path.rpartition(".")
            home = getattr(module, owner) if owner else module
            if keyword:
                setattr(home, name, _with_old_keyword(vars(home)[name], keyword, new))
            elif old.endswith("()"):
                setattr(home, name, _with_adapter(vars(home)[name], f"fournines.{new}"))
            elif "." in new:
                setattr(home, name, _RemovedMethod(f"{module.__name__}.{old}", f"fournines.{new}"))
            else:
                setattr(home, name, _OldAttribute(f"{module.__name__}.{old}", new))
                if new in getattr(home, "__members__", ()):   # an enum, which is also indexed by name
                    home._member_map_[name] = home[new]
                else:
                    _forward_overrides(home, name, new)


class _OldAttribute:
    """Forwards a renamed field, method, property or enum member."""

    def __init__(self, old: str, new: str) -> None:
        self._old, self._new = old, new

    def __get__(self, instance: object, owner: type) -> object:
        _warn(self._old, self._new)
        name, target = self._old.rpartition(".")[2], owner if instance is None else instance
        for kind in reversed(owner.__mro__):
            if not isinstance(vars(kind).get(name, self), _OldAttribute):   # an override has called super()
                return getattr(super(kind, target), self._new)
        return getattr(target, self._new)

    def __set__(self, instance: object, value: object) -> None:
        _warn(self._old, self._new)
        setattr(instance, self._new, value)


class _RemovedMethod:
    """Serves a method from a function in ``_adapters.py``."""

    def __init__(self, old: str, adapter: str) -> None:
        self._old, self._adapter = old, adapter

    def __get__(self, instance: object, owner: type) -> object:
        _warn(self._old, self._adapter)
        return _imported(self._adapter).__get__(instance, owner)


def _forward_overrides(home: Any, old: str, new: str) -> None:
    """A subclass may override a method, a property or a class attribute under its old name."""
    earlier = vars(home).get("__init_subclass__")

    def init_subclass(kind: Any, /, **keywords: object) -> None:
        (earlier.__get__(None, kind) if earlier else super(home, kind).__init_subclass__)(**keywords)
        if old in vars(kind) and new not in vars(kind):
            setattr(kind, new, vars(kind)[old])

    home.__init_subclass__ = classmethod(init_subclass)


def _with_old_keyword(function: Callable[..., object], old: str, new: str) -> object:
    """The old keyword wins over the new one, because ``dataclasses.replace`` passes every current field."""
    from functools import wraps

    if isinstance(function, classmethod | staticmethod):
        return type(function)(_with_old_keyword(function.__func__, old, new))   # type: ignore[arg-type]

    @wraps(function)
    def call(*arguments: object, **keywords: object) -> object:
        if old in keywords:
            _warn(f"{function.__module__}.{function.__qualname__}({old}=)", f"{new}=")
            keywords[new] = keywords.pop(old)
        return function(*arguments, **keywords)

    return call


def _with_adapter(function: Callable[..., object], adapter: str) -> object:
    from functools import wraps

    @wraps(function)
    def call(*arguments: object, **keywords: object) -> object:
        return _imported(adapter)(function, *arguments, **keywords)

    return call


def _imported(path: str) -> Any:
    from importlib import import_module

    module, _, name = path.rpartition(".")
    return getattr(import_module(module), name)


def _warn(old: str, new: str) -> None:
    """Attribute the warning to the code that used the old path."""
    import warnings

    frame, level = sys._getframe(2), 3
    skipped = ("importlib", "_frozen_importlib", "dataclasses", __name__)
    while frame.f_back and frame.f_globals.get("__name__", "").startswith(skipped):
        level += "_bootstrap" not in frame.f_code.co_filename   # warn() skips those frames by itself
        frame = frame.f_back
    advice = "" if "._adapters." in new else f": use {new}"
    warnings.warn(f"{old} is deprecated{advice}", DeprecationWarning, stacklevel=level)


def install() -> None:
    """Go first: the path finder would load a module of a moved package a second time, under its old name."""
    sys.meta_path.insert(0, AliasFinder("fournines", MODULES, NAMES, MEMBERS))

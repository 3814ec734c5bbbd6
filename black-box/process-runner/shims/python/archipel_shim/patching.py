"""Replaces attributes of modules and classes, at once or when a module is imported."""

from __future__ import annotations

import sys

# Importing `typing` would make every start slower.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import ModuleType
    from typing import Any


def replace(target: object, **attributes: object) -> None:
    """Replaces those of the attributes that the target has in this version of Python."""
    for name, value in attributes.items():
        if hasattr(target, name):
            setattr(target, name, value)


def replace_builtins(module: object, **functions: Callable[..., object]) -> None:
    """Replaces functions in C. Like them, the new ones are not bound if a class stores them, as `logging` does."""
    replace(module, **{name: _Builtin(name, function) for name, function in functions.items()})


def on_import(name: str, patch: Callable[[Any], None]) -> None:
    """Calls `patch` with the module, before the program can use it."""
    if name in sys.modules:
        patch(sys.modules[name])
    else:
        _finder.patches[name] = patch


def hide_module(name: str) -> None:
    """Makes the import of a module in C fail, so that the standard library uses its version in Python."""
    modules: dict[str, Any] = sys.modules
    modules[name] = None


def defer_import(name: str) -> None:
    """Withholds a module that is already loaded until the program imports it, so that it is patched only then."""
    if name in sys.modules:
        sys.meta_path.insert(1, _DeferredImport(name))


class _DeferredImport:
    def __init__(self, name: str) -> None:
        self._module = sys.modules.pop(name)

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name != self._module.__name__:
            return None
        spec: Any = self._module.__spec__
        spec.loader = self
        return spec

    def create_module(self, spec: object) -> ModuleType:
        return self._module

    def exec_module(self, module: ModuleType) -> None:
        sys.meta_path.remove(self)


class _Builtin:
    # Python finds `__call__` in the slot, so a call takes no detour through a method.
    __slots__ = ("__call__", "__dict__", "__weakref__")

    def __init__(self, name: str, function: Callable[..., object]) -> None:
        self.__name__ = name
        self.__call__ = function

    @property
    def __wrapped__(self) -> Callable[..., object]:
        """`inspect.signature` looks here."""
        return self.__call__


class _PatchingLoader:
    def __init__(self, loader: Any, patch: Callable[[Any], None]) -> None:
        self._loader = loader
        self._patch = patch

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: Any) -> None:
        self._loader.exec_module(module)
        self._patch(module)


class _PatchingFinder:
    def __init__(self) -> None:
        self.patches: dict[str, Callable[[Any], None]] = {}

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name not in self.patches:
            return None
        for finder in sys.meta_path:
            spec: Any = finder is not self and hasattr(finder, "find_spec") and finder.find_spec(name, path, target)
            if spec:
                spec.loader = _PatchingLoader(spec.loader, self.patches[name])
                return spec
        return None


_finder = _PatchingFinder()
sys.meta_path.insert(0, _finder)

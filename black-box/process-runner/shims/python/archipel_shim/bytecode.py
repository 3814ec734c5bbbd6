"""Saves compiling the labs' library at every start.

Nodes write no bytecode. So the probe compiles the shim's own copy of the library, and a `node.py` with the same text
gets that code.
"""

from __future__ import annotations

import _imp
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

_COPY = os.path.join(os.path.dirname(__file__), "library.py")
# It has the classes of `importlib.machinery`, and is already loaded.
_machinery: Any = sys.modules["_frozen_importlib_external"]


def compile_library() -> Any:
    """The code of the copy. Python caches it like that of any module."""
    return _machinery.SourceFileLoader("node", _COPY).get_code("node")


def is_library(file: str) -> bool:
    """True if this file has the same text as the copy."""
    with open(file, "rb") as found, open(_COPY, "rb") as copy:
        return found.read() == copy.read()


class _LibraryFinder:
    preloaded_spec: Any = None

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name == "node" and self.preloaded_spec:
            return self.preloaded_spec
        spec = _machinery.PathFinder.find_spec(name, path, target) if name == "node" else None
        if spec is None or not isinstance(spec.loader, _machinery.SourceFileLoader):
            return None
        if is_library(spec.origin):
            code = compile_library()
            vars(_imp)["_fix_co_filename"](code, spec.origin)
            spec.loader.get_code = lambda _: code
        return spec


def preload_library() -> None:
    """Finds and reads the library once for all forks of this process. Each fork still runs the library's code."""
    _LibraryFinder.preloaded_spec = _LibraryFinder().find_spec("node")


def install() -> None:
    """Lets `import node` use the compiled copy."""
    sys.meta_path.insert(sys.meta_path.index(_machinery.PathFinder), _LibraryFinder())

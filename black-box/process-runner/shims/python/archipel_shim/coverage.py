"""Line coverage: puts a probe before each statement of a program. Tracing it would make it several times slower.

The book's page uses this file too, so it imports nothing of the shim.
"""

from __future__ import annotations

# The module `ast` only adds helpers to this one, and takes long to import.
import _ast

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import CodeType
    from typing import Any

# The name of the built-in list or dictionary in which a probe sets the item of its line to True.
HAS_RUN = "__line_has_run__"


def compile_with_probes(source: str | bytes, file: str, flags: int = 0) -> tuple[CodeType, list[int]]:
    """Returns the code of a module, and the lines that have a probe. Every line keeps its number."""
    tree: Any = compile(source, file, "exec", flags | _ast.PyCF_ONLY_AST, dont_inherit=True)
    lines: set[int] = set()
    _add_probes(tree, lines)
    return compile(tree, file, "exec", flags, dont_inherit=True), sorted(lines)


def _add_probes(parent: Any, lines: set[int]) -> None:
    for field in ("body", "orelse", "finalbody", "handlers", "cases"):
        if not hasattr(parent, field):
            continue
        block: list[Any] = []
        for child in getattr(parent, field):
            if not _is_declaration(child):
                _add_probes(child, lines)
                if isinstance(child, _ast.stmt):
                    lines.add(child.lineno)
                    block.append(_probe(child.lineno))
            block.append(child)
        setattr(parent, field, block)


def _is_declaration(node: Any) -> bool:
    """True for what is not meant to run. A docstring and an import from `__future__` must also stay in first place."""
    if isinstance(node, _ast.If):
        return "TYPE_CHECKING" in (getattr(node.test, "id", None), getattr(node.test, "attr", None))
    if isinstance(node, _ast.Expr):
        return isinstance(node.value, _ast.Constant)
    return isinstance(node, _ast.ImportFrom) and node.module == "__future__"


def _probe(line: int) -> _ast.stmt:
    place: Any = {"lineno": line, "end_lineno": line, "col_offset": 0, "end_col_offset": 0}
    item = _ast.Subscript(_ast.Name(HAS_RUN, _ast.Load(), **place), _ast.Constant(line, **place), _ast.Store(), **place)
    return _ast.Assign([item], _ast.Constant(True, **place), **place)

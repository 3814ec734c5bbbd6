"""`python prepare.py SCRIPT` compiles a program into the image for warm starts, and prints "ready" if it could."""

import ast
import marshal
import os
import sys
import warnings

from archipel_shim.bytecode import is_library
from archipel_shim.coverage import compile_with_probes
from archipel_shim.warm import IMAGE_VARIABLE, preload

# These modules start no threads, and do not touch the standard streams.
PURE_MODULES = """__future__ abc base64 bisect collections collections.abc copy dataclasses enum functools hashlib heapq
itertools json math operator random re secrets string time typing uuid zlib"""
# A program could reach the standard streams through these modules, which the library imports, or these functions.
IO_MODULES = {"os", "select", "sys"}
IO_FUNCTIONS = {"__builtins__", "__import__", "eval", "exec", "globals", "help", "input", "open"}


def can_take_direct_turns(source: bytes, folder: str, neighbors: set[str]) -> bool:
    """True if all the program's I/O goes through an unchanged library. See `archipel_shim/direct.py`."""
    imported: set[str] = set()
    for part in ast.walk(ast.parse(source)):
        if isinstance(part, ast.Import):
            imported.update(alias.name for alias in part.names)
        elif isinstance(part, ast.ImportFrom):
            imported.add(part.module or ".")
        elif getattr(part, "id", None) in IO_FUNCTIONS:
            return False
        if any(getattr(part, field, None) in IO_MODULES for field in ("id", "attr", "name")):
            return False
    pure_modules = set(PURE_MODULES.split()) - neighbors
    library = os.path.join(folder, "node.py")
    return imported - pure_modules == {"node"} and os.path.isfile(library) and is_library(library)


def prepare(script: str) -> None:
    # The compiler's warnings belong in the log of each node, so such a program must be compiled by each.
    with open(script, "rb") as file, warnings.catch_warnings():
        warnings.simplefilter("error", SyntaxWarning)
        source = file.read()
        code, lines = compile_with_probes(source, script)
    preload(code)
    folder = os.path.dirname(os.path.realpath(script))
    neighbors = {name.removesuffix(".py") for name in os.listdir(folder)}
    if not neighbors.isdisjoint(sys.modules):
        sys.exit("A file beside the program hides a module that would be preloaded.")
    with open(os.environ[IMAGE_VARIABLE], "wb") as image:
        marshal.dump((code, lines, can_take_direct_turns(source, folder, neighbors)), image)
    print("ready")


prepare(sys.argv[1])

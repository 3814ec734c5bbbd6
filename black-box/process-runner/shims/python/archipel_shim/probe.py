"""The lab imports this module once for each interpreter. That shows that the shim loads, and compiles it."""

import importlib
import importlib.util
import os
import sys

from .bytecode import compile_library

COMMON_MODULES = "asyncio concurrent.futures.thread dataclasses datetime json logging queue random typing uuid"

assert sys.implementation.name == "cpython", "the shim depends on the private names of CPython"
assert "sitecustomize" in sys.modules, "with the option -S, Python does not load the shim"

compile_library()
importlib.import_module(".warm", __package__)

# Nodes write no bytecode, since the addresses of objects would then differ between the first run and later ones. Some
# installations come without it, and would compile the standard library at every start.
if not os.path.exists(importlib.util.cache_from_source(os.path.join(os.path.dirname(os.__file__), "queue.py"))):
    for name in COMMON_MODULES.split():
        importlib.import_module(name)

"""`python prepare.py SCRIPT` compiles a program into the image for warm starts, and prints "ready" if it could."""

import marshal
import os
import sys
import warnings

from archipel_shim.coverage import compile_with_probes
from archipel_shim.warm import IMAGE_VARIABLE, preload


def prepare(script: str) -> None:
    # The compiler's warnings belong in the log of each node, so such a program must be compiled by each.
    with open(script, "rb") as file, warnings.catch_warnings():
        warnings.simplefilter("error", SyntaxWarning)
        code, lines = compile_with_probes(file.read(), script)
    preload(code)
    neighbors = {name.removesuffix(".py") for name in os.listdir(os.path.dirname(os.path.realpath(script)))}
    if not neighbors.isdisjoint([*sys.modules, "random"]):
        sys.exit("A file beside the program hides a module that would be preloaded.")
    with open(os.environ[IMAGE_VARIABLE], "wb") as image:
        marshal.dump((code, lines), image)
    print("ready")


prepare(sys.argv[1])

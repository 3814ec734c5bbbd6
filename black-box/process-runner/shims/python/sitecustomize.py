"""Python imports this module before the program, because the lab puts its folder on PYTHONPATH."""

import os

if "ARCHIPEL_LAB_SHIM" in os.environ:
    import archipel_shim

    archipel_shim.install(*map(int, os.environ.pop("ARCHIPEL_LAB_SHIM").split()))

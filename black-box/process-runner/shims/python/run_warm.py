"""`python run_warm.py SCRIPT ARGUMENTS...` runs nodes from the image that `prepare.py` has written."""

from archipel_shim.warm import run_nodes

run_nodes()

"""Lets the examples run in this folder. The library itself, which is the file to copy, is ../library/node.py."""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from library.node import *

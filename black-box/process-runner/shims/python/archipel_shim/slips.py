"""Warns in the log of what stops a node: a debugger, and a handler of the labs' library that blocks.

`archipel lab` recognizes the sentences, and adds advice.
"""

from __future__ import annotations

import os
import sys

from .patching import on_import, replace

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import FrameType

_SHIM_FOLDER = os.path.dirname(__file__)
# The functions of the library that call handlers and timers.
_DISPATCHERS = ("_handle", "_run_due_timers")

_warned: set[str] = set()


def _caller() -> FrameType:
    """The innermost frame that is not the shim's."""
    frame = sys._getframe()
    while frame.f_back and frame.f_code.co_filename.startswith(_SHIM_FOLDER):
        frame = frame.f_back
    return frame


def _warn(text: str) -> None:
    frame = _caller()
    line = f"warning: {os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}: {text}"
    if line not in _warned:
        _warned.add(line)
        print(line, file=sys.stderr, flush=True)


def warn_in_handler(action: str) -> None:
    """Warns of an action that blocks, if the library has called the code that does it."""
    frame = sys._getframe().f_back
    while frame:
        if frame.f_code.co_name in _DISPATCHERS and os.path.basename(frame.f_code.co_filename) == "node.py":
            _warn(f"{action} blocks the node")
            return
        frame = frame.f_back


def _skip_breakpoint(*_: object, **__: object) -> None:
    _warn("this breakpoint stops only in `archipel lab debug`")


def install() -> None:
    """Lets the program run past its breakpoints. A debugger would take the messages for its commands."""
    replace(sys, breakpointhook=_skip_breakpoint)
    on_import("pdb", lambda pdb: replace(pdb, set_trace=_skip_breakpoint))

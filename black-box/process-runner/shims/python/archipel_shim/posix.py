"""The real file descriptors on Linux and macOS. `windows` has the same functions.

The program's standard input is a pipe of the shim, so that `select` and its relatives work on it as usual.
"""

from __future__ import annotations

import faulthandler
import os
import select

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

read, select_now, is_blocking, is_same_file = os.read, select.select, os.get_blocking, os.path.sameopenfile
# The Python that comes with macOS has no `poll`.
_poll = getattr(select, "poll", None)


def redirect_input() -> tuple[Callable[[bytes], int], Callable[[], object]]:
    """Replaces standard input. Returns a function that writes to it without blocking, and its `readiness`."""
    read_end, write_end = os.pipe()
    os.dup2(read_end, 0)
    os.set_blocking(write_end, False)
    return lambda data: os.write(write_end, data), readiness(read_end)


def readiness(descriptor: int) -> Callable[[], object]:
    """Returns a function that says whether a read would find something."""
    if _poll is None:
        return lambda: select_now([descriptor], [], [], 0)[0]
    readable = _poll()
    readable.register(descriptor, select.POLLIN)
    return lambda: readable.poll(0)


def install() -> None:
    """The lab sends a signal to a program that hangs. The program writes its stack, and ends."""
    faulthandler.register(__import__("_signal").SIGUSR2, all_threads=True, chain=True)

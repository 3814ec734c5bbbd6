"""The real file descriptors on Windows. `posix` has the same functions.

Only sockets can be waited for here, so the program's standard input is kept in memory.
"""

from __future__ import annotations

import os
import select
import sys

from .patching import on_import, replace
from .scheduler import scheduler

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType
    from typing import Any, NoReturn

_real_read, _real_select = os.read, select.select
_input = bytearray()


def redirect_input() -> tuple[Callable[[bytes], int], Callable[[], object]]:
    """Replaces standard input. Returns a function that writes to it without blocking, and its `readiness`."""
    # A read that bypasses the shim must not take the lab's lines.
    os.dup2(os.pipe()[0], 0)

    def write(data: bytes) -> int:
        _input.extend(data)
        return len(data)

    return write, readiness(0)


def readiness(descriptor: int) -> Callable[[], object]:
    """Returns a function that says whether a read would find something."""
    return lambda: descriptor != 0 or len(_input) > 0


def read(descriptor: int, size: int) -> bytes:
    if descriptor != 0:
        return _real_read(descriptor, size)
    data = bytes(_input[:size])
    del _input[:size]
    return data


def select_now(readers: Any, writers: Any, errors: Any, timeout: float) -> Any:
    stdin = [file for file in readers if (file if isinstance(file, int) else file.fileno()) == 0]
    sockets = [file for file in readers if file not in stdin]
    # Without any socket, the real function fails.
    found = _real_select(sockets, writers, errors, timeout) if sockets or writers or errors else ([], [], [])
    found[0].extend(stdin if _input else [])
    return found


def is_blocking(descriptor: int) -> bool:
    return True


def is_same_file(one: int, other: int) -> bool:
    """All pipes have the same device and inode here."""
    return one == other


def _wait_in_event_loop(proactor: Any, timeout: float | None = None) -> list[object]:
    """Waits until a timer of asyncio is due, or a thread has scheduled a callback."""
    loop = proactor._loop
    # Otherwise timers would fire up to 16 ms early.
    loop._clock_resolution = 1e-9
    scheduler.channel.deliver()
    if timeout == 0:
        scheduler.give_way()
    elif not loop._ready:
        scheduler.block(scheduler.deadline_after(timeout), lambda: len(loop._ready))
    return []


def _write_stack(_: int, frame: FrameType | None) -> NoReturn:
    """Writes in the form of `faulthandler`, which cannot handle a signal here."""
    lines = ["Stack (most recent call first):"]
    while frame:
        lines.append(f'  File "{frame.f_code.co_filename}", line {frame.f_lineno} in {frame.f_code.co_name}')
        frame = frame.f_back
    print(*lines, sep="\n", file=sys.__stderr__, flush=True)
    os._exit(1)


def install() -> None:
    """The lab sends Ctrl-Break to a program that hangs. The program writes its stack, and ends."""
    signal = __import__("_signal")
    signal.signal(signal.SIGBREAK, _write_stack)
    on_import("asyncio.windows_events", lambda module: replace(module.IocpProactor, select=_wait_in_event_loop))

"""Reading from and waiting for file descriptors: standard input, `os.read`, `select`, `poll` and `epoll`.

The real call is always made with a timeout of 0. If it finds nothing, the task blocks until it would. So asyncio and
other event loops work unchanged, also when a thread wakes them through a pipe.
"""

from __future__ import annotations

import builtins
import io
import os
import select
import sys

from .channel import system
from .patching import replace, replace_builtins
from .scheduler import scheduler
from .slips import warn_in_handler

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, Self

STDIN_PATHS = ("/dev/stdin", "/dev/fd/0", "/proc/self/fd/0")

_has_input = system.readiness(0)
_real_open = io.open
# Not every system has these. Their replacements are then not installed.
_real_set_blocking: Any = getattr(os, "set_blocking", None)
_real_poll: Any = getattr(select, "poll", None)


def _wait_for(find: Callable[[], Any], seconds: float | None) -> Any:
    """Returns the first result of `find` that is not empty, or an empty one after the timeout."""
    scheduler.channel.deliver()
    found = find()
    if found:
        return found
    if seconds == 0:
        scheduler.give_way(find)
        return found
    deadline_ns = scheduler.deadline_after(seconds)
    # An edge-triggered `epoll` reports an event only once, so what the scheduler finds is kept.
    results: list[Any] = []

    def keep_result() -> Any:
        results[:] = [find()]
        return results[0]

    while not found and (deadline_ns is None or scheduler.now_ns < deadline_ns):
        results.clear()
        scheduler.block(deadline_ns, keep_result)
        found = results[0] if results and results[0] else find()
    return found


def _select(readers: Any, writers: Any, errors: Any, timeout: float | None = None) -> Any:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")

    def find() -> Any:
        found = system.select_now(readers, writers, errors, 0)
        return found if any(found) else None

    return _wait_for(find, timeout) or ([], [], [])


class _Poll:
    """Stands in for the result of `select.poll()`."""

    def __init__(self) -> None:
        self._real: Any = _real_poll()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)

    def poll(self, milliseconds: float | None = None) -> Any:
        seconds = None if milliseconds is None or milliseconds < 0 else milliseconds / 1000
        return _wait_for(lambda: self._real.poll(0), seconds)


class _Epoll:
    """Stands in for `select.epoll`."""

    _create: Any = getattr(select, "epoll", None)

    def __init__(self, *arguments: int, **keywords: int) -> None:
        self._real = self._create(*arguments, **keywords)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._real.close()

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> Any:
        seconds = None if timeout is None or timeout < 0 else timeout
        return _wait_for(lambda: self._real.poll(0, maxevents), seconds)


def _read_when_ready(descriptor: int, size: int) -> bytes:
    is_readable = _has_input if descriptor == 0 else system.readiness(descriptor)
    scheduler.channel.deliver()
    # Another task may read first, so the condition is checked again after each wait.
    while not is_readable():
        if not system.is_blocking(descriptor):
            scheduler.look()
            break
        scheduler.block(None, is_readable)
    return system.read(descriptor, size)


def _read(descriptor: int, size: int) -> bytes:
    scheduler.channel.deliver(everything=True)
    return _read_when_ready(descriptor, size)


def _set_blocking(descriptor: int, blocking: bool) -> None:
    """Output stays blocking. Otherwise it would depend on the lab's speed how much a write takes."""
    if not any(system.is_same_file(descriptor, output) for output in (1, 2)):
        _real_set_blocking(descriptor, blocking)


class _Input(io.BufferedIOBase):
    """Standard input as bytes. Python's own buffer would hold a real lock while its reader is blocked."""

    name = "<stdin>"
    mode = "rb"

    def __init__(self) -> None:
        self._buffer = bytearray()

    def __getattr__(self, name: str) -> Any:
        if name == "raw":
            return _RawInput()
        raise AttributeError(name)

    def readable(self) -> bool:
        return True

    def fileno(self) -> int:
        return 0

    def peek(self, size: int = 0) -> bytes:
        if not self._buffer:
            self._fill()
        return bytes(self._buffer)

    def read1(self, size: int = -1) -> bytes:
        if not self._buffer:
            self._fill()
        return self._take(size)

    def read(self, size: int | None = -1) -> bytes:
        size = -1 if size is None else size
        while (size < 0 or len(self._buffer) < size) and self._fill():
            pass
        return self._take(size)

    def readline(self, size: int | None = -1) -> bytes:
        size = sys.maxsize if size is None or size < 0 else size
        while b"\n" not in self._buffer and len(self._buffer) < size and self._fill():
            pass
        return self._take(min(self._buffer.find(b"\n") + 1 or size, size))

    def _fill(self) -> bool:
        warn_in_handler("reading standard input")
        try:
            data = _read_when_ready(0, 1 << 16)
        except BlockingIOError:
            return False
        self._buffer += data
        return bool(data)

    def _take(self, size: int) -> bytes:
        data = bytes(self._buffer if size < 0 else self._buffer[:size])
        del self._buffer[: len(data)]
        return data


class _RawInput(_Input):
    """Standard input without a buffer: a read returns what has arrived."""

    def read(self, size: int | None = -1) -> bytes:
        return super().read(size) if size is None or size < 0 else self.read1(size)


def _is_stdin(file: object) -> bool:
    return system.is_same_file(file, 0) if isinstance(file, int) else file in STDIN_PATHS


def _open(file: Any, mode: str = "r", buffering: int = -1, encoding: Any = None, *others: Any, **keywords: Any) -> Any:
    if not _is_stdin(file):
        return _real_open(file, mode, buffering, encoding, *others, **keywords)
    stream: Any = _RawInput() if buffering == 0 else _Input()
    return stream if "b" in mode else io.TextIOWrapper(stream, encoding or "utf-8")


def install() -> None:
    """Replaces standard input, and the calls that wait for file descriptors."""
    stdin = _open(0)
    stdin.mode = "r"
    replace(sys, stdin=stdin, __stdin__=stdin)
    replace_builtins(builtins, open=_open)
    replace_builtins(io, open=_open)
    replace_builtins(os, read=_read, set_blocking=_set_blocking)
    replace_builtins(select, select=_select)
    replace(select, poll=_Poll, epoll=_Epoll)
    if hasattr(select, "kqueue"):
        delattr(select, "kqueue")

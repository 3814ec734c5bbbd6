r"""The exchange with the lab.

    lab to shim:  MONOTONIC_NS WALL_NS [MESSAGE [\x1e MESSAGE]...]\n
    shim to lab:  the program's own output, and then \x1e WAKE_NS \n, or \x1e - \n without a timer,
                  or \x1e ! KIND DETAIL \n if the program has misbehaved
"""

from __future__ import annotations

import os
import sys
from io import BufferedReader, FileIO, TextIOWrapper
from select import select

if sys.platform == "win32":
    from . import windows as system
else:
    from . import posix as system

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import NoReturn

__all__ = ["Channel", "system"]

# A program may flush a little later than it writes, for example in another thread.
FLUSH_DELAY_MAX_NS = 900_000_000


class Channel:
    """The shim's ends of standard input and output."""

    def __init__(self) -> None:
        self._from_lab = BufferedReader(FileIO(os.dup(0)))
        self._to_lab = os.dup(1)
        self._write_input, self._has_unread_input = system.redirect_input()
        self.undelivered: list[bytes] = []
        # Text goes straight into the buffer of bytes, so that is the only place where it can be forgotten.
        if isinstance(sys.stdout, TextIOWrapper):
            sys.stdout.reconfigure(write_through=True)
        self._buffer = sys.stdout.buffer
        self._stderr = sys.stderr
        self._unflushed = b""
        self._flush_deadline_ns: int | None = None
        self._turns = 0
        # Ends the node at the lab's request, without running any more of the program.
        self.on_end: Callable[[], NoReturn] = lambda: os._exit(0)

    def exchange(self, now_ns: int, wake_ns: int | None) -> tuple[int, int]:
        """Ends this turn, waits for the next one, and returns its monotonic and wall clock."""
        # What the program does while it starts belongs to its first turn.
        if self._turns:
            self._end_turn(now_ns, wake_ns)
        self._turns += 1
        line = self._from_lab.readline()
        if not line:
            os._exit(0)
        if line == b".\n":
            self.on_end()
        monotonic_ns, wall_ns, messages = line.split(b" ", 2)
        if len(messages) > 1:
            self.undelivered += messages.replace(b"\x1e", b"\n").splitlines(keepends=True)
        return int(monotonic_ns), int(wall_ns)

    def await_start(self) -> list[int]:
        """In a warm start: waits for the seed and the clocks of the node."""
        line = self._from_lab.readline()
        if not line:
            os._exit(0)
        return [int(word) for word in line[1:].split()[:3]]

    def deliver(self, everything: bool = False) -> None:
        """Writes waiting messages to the program's standard input.

        Normally it holds one message at a time. Many programs call `select` and then `readline`, and would overlook a
        second line that has moved into the stream's buffer.
        """
        while self.undelivered and (everything or not self._has_unread_input()):
            message = self.undelivered[0]
            try:
                written = self._write_input(message)
            except BlockingIOError:
                return
            if written < len(message):
                self.undelivered[0] = message[written:]
                return
            del self.undelivered[0]
            if not everything:
                return

    def report(self, kind: str, detail: bytes) -> NoReturn:
        """Tells the lab that the program has misbehaved, and waits to be killed."""
        self.write(b"\x1e!%s %s\n" % (kind.encode(), detail.split(b"\n")[0][:1000]))
        self._from_lab.read()
        os._exit(1)

    def _end_turn(self, now_ns: int, wake_ns: int | None) -> None:
        deadline_ns = self._check_flushed(now_ns, wake_ns)
        if deadline_ns is not None and (wake_ns is None or deadline_ns < wake_ns):
            wake_ns = deadline_ns
        self.write(b"\x1e-\n" if wake_ns is None else b"\x1e%d\n" % wake_ns)

    def write(self, line: bytes) -> None:
        """Sends a line of the shim to the lab, after the program's log."""
        try:
            self._stderr.flush()
        except (OSError, ValueError):
            pass
        while True:
            try:
                os.write(self._to_lab, line)
                return
            except BlockingIOError:
                select([], [self._to_lab], [])

    def _check_flushed(self, now_ns: int, wake_ns: int | None) -> int | None:
        """Reports output that stays in the buffer. Returns when the buffer must be looked at again."""
        unflushed = self._peek_at_buffer()
        if not unflushed:
            self._flush_deadline_ns = None
        elif self._flush_deadline_ns is None or not unflushed.startswith(self._unflushed):
            # No further message comes before the reply to `init`, so only a timer could still flush it.
            is_stuck = self._turns == 1 and wake_ns is None
            self._flush_deadline_ns = now_ns if is_stuck else now_ns + FLUSH_DELAY_MAX_NS
        self._unflushed = unflushed
        if self._flush_deadline_ns is not None and now_ns >= self._flush_deadline_ns:
            self.report("no-flush", unflushed)
        return self._flush_deadline_ns

    def _peek_at_buffer(self) -> bytes:
        """Returns what a flush of standard output would write. The flush fails, so the bytes stay in the buffer."""
        raw = getattr(self._buffer, "raw", None)
        if raw is None or raw.closed:
            return b""
        raw.write = _refuse_write
        try:
            self._buffer.flush()
        except _RefusedWrite as refused:
            return bytes(refused.args[0])
        finally:
            del raw.write
        return b""


class _RefusedWrite(Exception):
    pass


def _refuse_write(data: memoryview) -> NoReturn:
    raise _RefusedWrite(bytes(data))

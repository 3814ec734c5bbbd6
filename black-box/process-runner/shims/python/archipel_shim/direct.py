"""Direct turns: the fast path for a program that has one thread, and does all its I/O through the labs' library.

The library only calls `select` and `os.read` on standard input, and flushes each line that it writes. So its input can
stay in memory, and the output of a turn can go to the lab in one write. The program sees the same messages, clocks and
timeouts as on the general path. `prepare.py` decides whether a program qualifies.
"""

from __future__ import annotations

import json
import os
import select
import sys

from .channel import Channel
from .patching import replace
from .scheduler import LOOKS_MAX, scheduler

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


class DirectChannel(Channel):
    """Passes messages to the library without a pipe and without the scheduler's queues."""

    def __init__(self) -> None:
        super().__init__()
        self._stdout = sys.stdout

    def deliver(self, everything: bool = False) -> None:
        """Messages stay in `undelivered` until the library reads them."""

    def _end_turn(self, now_ns: int, wake_ns: int | None) -> None:
        if self._turns == 1:
            # The first turn flushes as usual: if it hangs, the lab must still see whether `init` was answered.
            super()._end_turn(now_ns, wake_ns)
            replace(self._stdout, flush=lambda: None)
            return
        self._buffer.write(b"\x1e-\n" if wake_ns is None else b"\x1e%d\n" % wake_ns)
        self._buffer.flush()

    def select(self, readers: list[int], writers: list[int], errors: list[int], seconds: float | None) -> Any:
        """Replaces `select.select` for standard input."""
        inbox = self.undelivered
        if inbox:
            return readers, writers, errors
        if seconds == 0:
            scheduler.give_way(inbox.__len__)
            return [], writers, errors
        deadline_ns = scheduler.deadline_after(seconds)
        scheduler.current.looks = 0
        scheduler.current.looks_max = LOOKS_MAX
        while not inbox and (deadline_ns is None or scheduler.now_ns < deadline_ns):
            scheduler.now_ns, scheduler.wall_ns = self.exchange(scheduler.now_ns, deadline_ns)
        return readers if inbox else [], writers, errors

    def read(self, descriptor: int, size: int) -> bytes:
        """Replaces `os.read` for standard input."""
        data = b"".join(self.undelivered)
        self.undelivered.clear()
        if len(data) > size:
            self.undelivered.append(data[size:])
        return data[:size]


def connect() -> Channel:
    """Switches to direct turns. The standard library must already be patched."""
    channel = DirectChannel()
    replace(select, select=channel.select)
    replace(os, read=channel.read)
    return channel


def shorten_json_calls() -> None:
    """For a short message, `json` spends more time around its C code than in it. Errors take the usual path."""
    real_dumps = json.dumps
    real_loads = json.loads
    scan = vars(json.JSONDecoder())["scan_once"]
    open_containers: dict[int, object] = {}
    quote = json.encoder.encode_basestring_ascii
    make_encoder = vars(json.encoder)["c_make_encoder"]
    if make_encoder is None:
        return
    encode = make_encoder(open_containers, json.JSONEncoder().default, quote, None, ": ", ", ", False, False, True)

    def dumps(obj: object, **options: Any) -> str:
        if not options:
            try:
                return "".join(encode(obj, 0))
            except Exception:  # noqa: BLE001 (the real function raises it again)
                open_containers.clear()
        return real_dumps(obj, **options)

    def loads(s: Any, **options: Any) -> Any:
        if type(s) is bytes and not options:
            try:
                text = s.decode()
                value, end = scan(text, 0)
                if end == len(text):
                    return value
            except (ValueError, StopIteration):
                pass
        return real_loads(s, **options)

    # Python names the function in the error about a wrong argument.
    dumps.__qualname__ = "dumps"
    loads.__qualname__ = "loads"
    replace(json, dumps=dumps, loads=loads)

"""The event loop of asyncio in the page. `driver.py` loads it in place of `asyncio.unix_events`.

It has timers, standard input and standard output. Tasks keep their state in the loop, not on the stack, so the next
turn continues where the loop has waited.
"""

from __future__ import annotations

import sys
from asyncio import base_events, events, tasks, transports
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

import driver

__all__ = ("DefaultEventLoopPolicy", "run")


class OutputTransport(transports.WriteTransport):
    """Standard output or standard error."""

    def __init__(self, descriptor: int) -> None:
        super().__init__()
        self.descriptor = descriptor

    def write(self, data: Any) -> None:
        driver.write(self.descriptor, data)

    def is_closing(self) -> bool:
        return False

    def close(self) -> None:
        pass


class Loop(base_events.BaseEventLoop):
    """It is its own selector."""

    def __init__(self) -> None:
        super().__init__()
        self._selector = self
        self.on_input: Callable[[], object] | None = None
        self.awaited: Any = None

    def run_until_complete(self, future: Any) -> Any:
        self.awaited = tasks.ensure_future(future, loop=self)
        return super().run_until_complete(self.awaited)

    def resume(self) -> None:
        with suppress(Exception, SystemExit):
            if self.awaited is None or self.awaited.done():
                self.run_forever()
            else:
                super().run_until_complete(self.awaited)
        # The code that has started the loop goes on now, but its stack is gone.
        raise driver.Restart

    def select(self, timeout: float | None) -> None:
        process = driver.current
        # A task catches the exception with which a call that blocks ends the turn.
        if process.response is not None:
            raise driver.Suspended
        if timeout != 0:
            process.wait(process.deadline_after(timeout), wants_input=self.on_input is not None, resume=self.resume)

    def _process_events(self, _: None) -> None:
        if self.on_input and driver.current.inbox:
            self.call_soon(self.on_input)

    def _write_to_self(self) -> None:
        pass

    def add_reader(self, fd: Any, callback: Any, *args: Any) -> None:  # type: ignore[override]
        self.on_input = partial(callback, *args)

    def remove_reader(self, fd: Any) -> bool:
        had_reader, self.on_input = self.on_input is not None, None
        return had_reader

    async def connect_read_pipe(self, protocol_factory: Any, pipe: Any) -> Any:
        transport, protocol = transports.ReadTransport(), protocol_factory()
        protocol.connection_made(transport)
        self.add_reader(pipe, lambda: protocol.data_received(driver.read(0, sys.maxsize)))
        return transport, protocol

    async def connect_write_pipe(self, protocol_factory: Any, pipe: Any) -> Any:
        transport, protocol = OutputTransport(pipe.fileno()), protocol_factory()
        protocol.connection_made(transport)
        return transport, protocol

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        """Only reading a line needs no thread. `asyncio.to_thread` wraps the function in a `partial`."""
        function = func.args[0] if isinstance(func, partial) and func.args else func
        if function is not input and not isinstance(getattr(function, "__self__", None), driver.Input):
            driver.end_as_unavailable("threading")
        line = self.create_future()

        def read_line() -> None:
            self.on_input = None
            text = func(*args)
            if not line.cancelled():
                line.set_result(text)

        self.on_input = read_line
        return line

    async def create_connection(self, *_: Any, **__: Any) -> Any:
        driver.end_as_unavailable("socket")

    async def create_server(self, *_: Any, **__: Any) -> Any:
        driver.end_as_unavailable("socket")


class DefaultEventLoopPolicy:
    """Each process has its own loop."""

    def get_event_loop(self) -> Any:
        driver.current.loop = driver.current.loop or Loop()
        return driver.current.loop

    def set_event_loop(self, loop: Any) -> None:
        driver.current.loop = loop

    def new_event_loop(self) -> Any:
        return Loop()


def run(main: Any, *, debug: bool | None = None) -> Any:
    """Replaces `asyncio.run`, which would cancel all tasks at the end of a turn."""
    driver.current.loop = events.new_event_loop()
    return driver.current.loop.run_until_complete(main)

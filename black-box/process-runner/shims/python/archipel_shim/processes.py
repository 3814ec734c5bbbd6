"""The process itself: its id, its processors, and its attempts to start other processes."""

from __future__ import annotations

import os

from .patching import on_import, replace_builtins
from .scheduler import scheduler

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

# No real process has an id this high, so a signal to an invented id cannot reach one.
PROCESS_ID_MIN = 5_000_000
# The size of a thread pool depends on this number.
PROCESSORS = 8

_signal_count = 0


def _refusal(name: str) -> Callable[..., object]:
    return lambda *_, **__: scheduler.channel.report("fork", name.encode())


def _pause() -> None:
    """Waits for a signal. Only the program itself sends one in virtual time."""
    count = _signal_count
    scheduler.block(None, lambda: _signal_count > count)


def set_process_id(seed: int) -> None:
    """Gives the process an id that follows from the seed."""
    real_id, real_kill = os.getpid(), os.kill
    process_id = PROCESS_ID_MIN + seed % 1_000_000_000

    def kill(target: int, number: int) -> None:
        global _signal_count
        _signal_count += target == process_id
        real_kill(real_id if target == process_id else target, number)

    replace_builtins(os, getpid=lambda: process_id, kill=kill)


def install() -> None:
    """Hides the machine's processors, and reports when the process forks."""
    replace_builtins(
        os,
        getppid=lambda: PROCESS_ID_MIN - 1,
        cpu_count=lambda: PROCESSORS,
        process_cpu_count=lambda: PROCESSORS,
    )
    for name in ("fork", "forkpty", "system", "posix_spawn", "posix_spawnp", "execv", "execve"):
        replace_builtins(os, **{name: _refusal(f"os.{name}")})
    on_import("_posixsubprocess", lambda module: replace_builtins(module, fork_exec=_refusal("subprocess")))
    on_import("_winapi", lambda module: replace_builtins(module, CreateProcess=_refusal("subprocess")))
    on_import("signal", lambda module: replace_builtins(module, pause=_pause))

"""Loaded before a server in Python. It reports the stacks of its threads on request: see `src/stacks.rs`."""

from __future__ import annotations

import _thread
import contextlib
import gc
import importlib
import os
import socket
import sys
from time import sleep
from types import CoroutineType, FrameType

POLL_INTERVAL_S = 0.2
SAMPLE_COUNT = 10


def location(frame: FrameType) -> str:
    # The jump at the end of a loop may have no line number. The line before it stands in.
    line = frame.f_lineno or max(
        number for start, _, number in frame.f_code.co_lines() if number and start <= frame.f_lasti
    )
    return f"{frame.f_code.co_filename}:{line}"


def running_threads() -> set[int]:
    """Python has no thread states. But a blocked thread stays at one instruction, which is never a jump."""
    from opcode import opname

    positions: dict[int, int] = {}
    moving = []
    for _ in range(SAMPLE_COUNT):
        for thread, frame in sys._current_frames().items():
            position = frame.f_lasti
            if positions.get(thread, position) != position or "JUMP" in opname[frame.f_code.co_code[position]]:
                moving.append(thread)
            positions[thread] = position
        sleep(0.002)
    return {thread for thread in positions if moving.count(thread) >= SAMPLE_COUNT // 2}


def thread_stack(frame: FrameType | None, is_running: bool) -> list[str]:
    lines = ["thread [running]" if is_running else "thread"]
    while frame:
        lines.append(location(frame))
        frame = frame.f_back
    return lines


def all_stacks() -> str:
    running = running_threads()
    stacks = [thread_stack(frame, thread in running) for thread, frame in sys._current_frames().items()]
    # A suspended coroutine is on no thread's stack.
    for value in gc.get_objects():
        if type(value) is CoroutineType and value.cr_await and value.cr_frame:
            stacks.append(["coroutine", location(value.cr_frame)])
    return "\n\n".join("\n".join(lines) for lines in stacks)


def serve_requests(path: str) -> None:
    while True:
        sleep(POLL_INTERVAL_S)
        if os.path.exists(f"{path}.request"):
            # An error of ours must not appear in the learner's log.
            with contextlib.suppress(Exception):
                with open(f"{path}.request", "w", encoding="utf-8") as file:
                    file.write(all_stacks())
                os.replace(f"{path}.request", path)


def load_shadowed_module() -> None:
    """This file hides the installation's own `sitecustomize`, which Homebrew needs to find its packages."""
    sys.path[:] = [folder for folder in sys.path if folder != os.path.dirname(__file__)]
    own = sys.modules.pop(__name__)
    try:
        importlib.import_module(__name__)
    except ImportError:
        sys.modules[__name__] = own


def skip_lookup_of_own_name() -> None:
    """`HTTPServer` looks up its own address before it listens, which takes half a minute on some Macs."""
    look_up = socket.getfqdn

    def getfqdn(name: str = "") -> str:
        return "localhost" if name in ("127.0.0.1", "0.0.0.0", "::") else look_up(name)

    socket.getfqdn = getfqdn


load_shadowed_module()
skip_lookup_of_own_name()
if "ARCHIPEL_STACKS" in os.environ:
    # Unlike a `threading.Thread`, this one is invisible to a program that joins all its threads.
    _thread.start_new_thread(serve_requests, (os.environ.pop("ARCHIPEL_STACKS"),))

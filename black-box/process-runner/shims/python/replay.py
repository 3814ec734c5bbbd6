"""Replays the turns that `archipel lab debug` has recorded, in pdb or in the debugger of an editor that runs this."""

from __future__ import annotations

import bdb
import json
import os
import pdb  # noqa: T100 (this file is the debugger)
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from types import FrameType, ModuleType
from typing import IO, Any, NoReturn

FOLDER = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# The shim changes these modules, or they have stored what it changes.
COPIED_MODULES = ("_thread", "os", "select", "time")
RELOADED_MODULES = "_threading_local asyncio concurrent datetime logging queue random sched secrets selectors " \
                   "subprocess tempfile threading uuid"


class OwnCode:
    """Tells the program's frames from those of the library, the shim and Python."""

    def __init__(self, program: str) -> None:
        self._folder = os.path.dirname(program) + os.sep
        libraries = (os.path.join(sys.prefix, name) for name in ("lib", "Lib"))
        self._others = (os.path.join(self._folder, "node.py"), FOLDER + os.sep, *libraries)

    def has(self, frame: FrameType | None) -> bool:
        file = frame.f_code.co_filename if frame else ""
        return file.startswith(self._folder) and not file.startswith(self._others)


class Terminal(pdb.Pdb):
    """pdb on the terminal, since the standard streams carry the messages. It stops only in the program's own code."""

    def __init__(self, own: OwnCode) -> None:
        super().__init__(stdin=os.fdopen(os.dup(0)), stdout=os.fdopen(os.dup(1), "w", buffering=1))
        self._own = own
        # Ctrl-C stops an endless loop in the debugger, also before its first stop.
        signal.signal(signal.SIGINT, self.sigint_handler)  # type: ignore[arg-type]

    def stop_here(self, frame: FrameType) -> bool:
        return self._own.has(frame) and super().stop_here(frame)

    def user_call(self, frame: FrameType, argument_list: Any) -> None:
        """A step into a function goes on to its first line."""

    def stop_soon(self, *_: object, **__: object) -> None:
        """Stops at the next line of the program. This is also its `breakpoint`."""
        self.set_trace(sys._getframe(1))

    def set_stepinstr(self) -> None:
        """From Python 3.13 on, `set_trace` would stop at the next instruction, which is not the program's."""
        self.set_step()

    def examine(self, error: BaseException) -> None:
        """Stops where an exception has left the program's code."""
        sys.settrace(None)
        entry, last = error.__traceback__, None
        while entry:
            last = entry if self._own.has(entry.tb_frame) else last
            entry = entry.tb_next
        print("".join(traceback.format_exception_only(type(error), error)), end="", file=sys.stderr, flush=True)
        if last:
            last.tb_next = None
            self.reset()
            self.interaction(None, error.__traceback__)


def stop_in_editor(own: OwnCode) -> None:
    """Lets the debugger of VS Code or PyCharm stop at the next line of the program."""
    pydevd: Any = sys.modules["pydevd"]

    def watch(frame: FrameType, event: str, _: object) -> None:
        target = frame.f_back if event == "return" else frame
        if own.has(target):
            sys.setprofile(None)
            pydevd.settrace(suspend=True, trace_only_current_thread=True, stop_at_frame=target)

    sys.setprofile(watch)


def separate_modules() -> None:
    """Gives the program modules of its own, so that the debugger keeps real threads and real time."""
    modules: dict[str, Any] = sys.modules
    for name in COPIED_MODULES:
        copy = ModuleType(name)
        vars(copy).update(vars(__import__(name)))
        modules[name] = copy
    for name in list(modules):
        if name.split(".")[0] in RELOADED_MODULES.split():
            del modules[name]
    if "_asyncio" in modules:
        # It belongs to the debugger's asyncio.
        modules["_asyncio"] = None


def redirect_streams(turns: list[dict[str, Any]]) -> IO[bytes]:
    """Puts files in the place of standard input and output, and returns the second one for reading."""
    with tempfile.TemporaryFile("w+", encoding="utf-8") as lines:
        lines.writelines(turn["line"] + "\n" for turn in turns)
        lines.seek(0)
        os.dup2(lines.fileno(), 0)
    sys.stdout.flush()
    with tempfile.NamedTemporaryFile() as output:
        os.dup2(output.fileno(), 1)
        sys.stdout = os.fdopen(1, "w", encoding="utf-8", closefd=False)
        # Windows opens a temporary file again only with this flag.
        temporary = getattr(os, "O_TEMPORARY", 0)
        return open(output.name, "rb", opener=lambda name, flags: os.open(name, flags | temporary))


def run(program: str) -> None:
    """Runs the program as Python would, in an empty folder."""
    folder = os.path.join(FOLDER, "work")
    shutil.rmtree(folder, ignore_errors=True)
    os.mkdir(folder)
    os.chdir(folder)
    sys.argv = [program]
    sys.path.insert(0, os.path.dirname(program))
    module = sys.modules["__main__"] = ModuleType("__main__")
    module.__file__ = program
    with open(program, "rb") as file:
        code = compile(file.read(), program, "exec", dont_inherit=True)
    exec(code, vars(module))  # noqa: S102 (running it is the purpose)


def restart(variables: dict[str, str]) -> NoReturn:
    """Runs this file again with other environment variables."""
    command = [sys.executable, __file__]
    if sys.platform != "win32":
        os.execve(sys.executable, command, variables)
    # There `execve` would return to the shell at once. Ctrl-C is meant for the debugger.
    signal.signal(signal.SIGINT, lambda *_: None)
    sys.exit(subprocess.call(command, env=variables))


def main() -> None:
    with open(os.path.join(FOLDER, "recording.json"), encoding="utf-8") as file:
        recording = json.load(file)
    if os.environ.get("PYTHONHASHSEED") != recording["hashSeed"]:
        # The order of a set of strings depends on it.
        restart({**os.environ, "PYTHONHASHSEED": recording["hashSeed"], "PYTHONUTF8": "1"})
    program = os.path.join(os.path.dirname(FOLDER), recording["program"])
    own = OwnCode(program)
    terminal = None if "pydevd" in sys.modules else Terminal(own)
    hook = terminal.stop_soon if terminal else sys.breakpointhook
    output = redirect_streams(recording["turns"])
    sys.dont_write_bytecode = True
    interval = sys.getswitchinterval()
    separate_modules()

    import archipel_shim
    from archipel_shim.replay import ReplayChannel

    channel = ReplayChannel(recording, output, hook if terminal else lambda: stop_in_editor(own))
    seed, monotonic_ns, wall_ns = map(int, recording["start"].split())
    archipel_shim.install(seed, monotonic_ns, wall_ns, channel=channel)
    # The threads of an editor's debugger must be able to interrupt an endless loop.
    sys.setswitchinterval(interval)
    sys.breakpointhook = pdb.set_trace = hook
    channel.begin_turn(1)
    try:
        run(program)
    except bdb.BdbQuit:
        os._exit(0)
    except Exception as error:
        if not terminal:
            # The editor stops at an exception that nothing catches, and shows its frames.
            sys.excepthook = lambda kind, value, _: traceback.print_exception(kind, value, None)
            raise
        terminal.examine(error)
        os._exit(1)


if __name__ == "__main__":
    # The program takes the place of this module, which must live on.
    sys.modules["archipel_replay"] = sys.modules[__name__]
    main()

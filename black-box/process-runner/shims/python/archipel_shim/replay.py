"""Takes the place of the lab in `archipel lab debug`: the turns come from a recording."""

from __future__ import annotations

import json
import os
import re
import sys

from .channel import Channel

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import IO, Any, NoReturn


class ReplayChannel(Channel):
    """Standard input must be a file with the lines of all turns, and standard output the file `output`."""

    def __init__(self, recording: dict[str, Any], output: IO[bytes], stop: Callable[[], None]) -> None:
        super().__init__()
        self._recording = recording
        self._output = output
        self._unfinished = b""
        self._stop = stop

    def exchange(self, now_ns: int, wake_ns: int | None) -> tuple[int, int]:
        turns = self._recording["turns"]
        if self._turns:
            self._compare(turns[self._turns - 1])
        if self._turns == len(turns):
            self._end(0, self._recording["texts"]["end"])
        clocks = super().exchange(now_ns, wake_ns)
        # The first turn has begun with the start of the program.
        if self._turns > 1:
            self.begin_turn(self._turns)
        return clocks

    def begin_turn(self, number: int) -> None:
        """Announces a turn, and lets the debugger stop if it is the chosen one."""
        if number >= self._recording["firstShown"]:
            print(self._recording["turns"][number - 1]["title"], file=sys.stderr, flush=True)
        if number == self._recording["stop"]:
            self._stop()

    def report(self, kind: str, detail: bytes) -> NoReturn:
        self._end(1, f"{kind}: {detail.decode(errors='replace')}")

    def _compare(self, turn: dict[str, Any]) -> None:
        """Ends the replay if the program has not sent what it sent in the recording."""
        written = re.sub(rb"\x1e.*\n", b"", self._unfinished + self._output.read())
        *lines, self._unfinished = written.split(b"\n")
        sent = [message for message in map(_parse, lines) if message is not None]
        texts = self._recording["texts"]
        if turn["sent"] is None:
            self._end(0, texts["failed"], *self._listing(sent), texts["next"])
        if sent != turn["sent"]:
            then, now = self._listing(turn["sent"]), self._listing(sent)
            self._end(1, texts["differs"], turn["title"], texts["then"], *then, texts["now"], *now, texts["next"])

    def _listing(self, messages: list[object]) -> list[str]:
        lines = [json.dumps(message, ensure_ascii=False, separators=(",", ":")) for message in messages]
        return [f"  {line:.300}" for line in lines or [self._recording["texts"]["nothing"]]]

    def _end(self, code: int, *lines: str) -> NoReturn:
        print("", *lines, sep="\n", file=sys.stderr, flush=True)
        os._exit(code)


def _parse(line: bytes) -> object:
    """The message in a line, the line itself if it has none, or None if it is for the lab."""
    try:
        message = json.loads(line)
        return None if message["dest"] == "lab" else {name: message[name] for name in ("src", "dest", "body")}
    except (ValueError, KeyError, TypeError):
        return line.decode(errors="replace")

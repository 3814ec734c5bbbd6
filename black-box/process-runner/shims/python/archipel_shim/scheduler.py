"""Runs one thread at a time, in an order that depends only on the node's seed and inputs.

A task is a thread of the program. It runs until it blocks or gives way; then the seed chooses among the ready tasks. If
none is ready, the turn ends. Each task runs on a real thread, a worker, which waits at its gate while others run.
Workers are used again, because a real thread that ends would free its memory at an unpredictable moment.
"""

from __future__ import annotations

import gc
import sys
from _heapq import heapify, heappop, heappush
from _imp import lock_held
from _random import Random
from _thread import allocate_lock, start_new_thread

TYPE_CHECKING = False
if TYPE_CHECKING:
    from _thread import LockType
    from collections.abc import Callable

    from .channel import Channel

MILLISECOND_NS = 1_000_000
TIMEOUT_MAX_S = 1e9

# A busy loop never blocks, so time would stand still. A task that has looked at clocks, locks or empty streams this
# often waits for a millisecond. If it still does not block, the number is halved each time, down to the minimum.
LOOKS_MAX = 20_000
LOOKS_MIN = 200
LOOKS_PER_POLL = 20
# PyPy does not count its objects.
_count_objects: Callable[[], int] = getattr(sys, "getallocatedblocks", lambda: 0)

# After this many timeouts of less than a millisecond in a row, a task is polling, and each lasts a millisecond.
SHORT_WAITS_MAX = 10


class Task:
    """A thread of the program."""

    def __init__(self, number: int, body: Callable[[], object] | None) -> None:
        self.number = number
        self.body = body
        self.gate: LockType | None = None
        # The number of the wait in which the task is blocked, or 0.
        self.wait = 0
        self.looks = 0
        self.looks_max = LOOKS_MAX
        # The number of objects when it last had to wait for its looks.
        self.objects = 0
        self.short_waits = 0


def _closed_gate() -> LockType:
    gate = allocate_lock()
    gate.acquire()
    return gate


class Scheduler:
    """The tasks, and the clocks of the current turn."""

    channel: Channel

    def __init__(self) -> None:
        self.now_ns = 0
        self.wall_ns = 0
        self.current = Task(1, None)
        self.current.gate = _closed_gate()
        self._task_count = 1
        self._wait_count = 0
        self._ready: list[Task] = []
        self._timers: list[tuple[int, int, Task]] = []
        self._timers_max = 64
        self._conditions: dict[Task, Callable[[], object]] = {}
        self._spare_gates: list[LockType] = []
        self._choices = Random(0)
        self._is_collecting = False

    def begin(self, channel: Channel, seed: int, now_ns: int, wall_ns: int) -> None:
        """Sets the seed and the clocks with which the program starts."""
        # The program's own random numbers begin with `seed` itself.
        self._choices.seed(seed + 1)
        self.channel = channel
        self.now_ns = now_ns
        self.wall_ns = wall_ns
        # The interpreter must not switch threads by the real clock in the middle of a handover.
        sys.setswitchinterval(1000)
        gc.callbacks.append(lambda phase, _: setattr(self, "_is_collecting", phase == "start"))

    def spawn(self, body: Callable[[], object]) -> Task:
        """Adds a task, which is ready. `body` must not raise."""
        self._task_count += 1
        task = Task(self._task_count, body)
        self._ready.append(task)
        return task

    def wake(self, task: Task) -> None:
        """Makes a task ready if it is blocked."""
        if task.wait:
            task.wait = 0
            self._conditions.pop(task, None)
            self._ready.append(task)

    def deadline_after(self, seconds: float | None) -> int | None:
        """The time at which a timeout of the current task ends. It is rounded up."""
        if seconds is None or seconds > TIMEOUT_MAX_S:
            return None
        task = self.current
        duration_ns = int(seconds * 1e9) + 1
        task.short_waits = task.short_waits + 1 if duration_ns < MILLISECOND_NS else 0
        return self.now_ns + max(duration_ns, MILLISECOND_NS if task.short_waits > SHORT_WAITS_MAX else 1000)

    def block(self, deadline_ns: int | None, condition: Callable[[], object] | None = None) -> None:
        """Runs other tasks until this one is woken, the deadline has come, or the condition holds."""
        task = self.current
        task.looks = 0
        task.looks_max = LOOKS_MAX
        self._wait_count += 1
        task.wait = self._wait_count
        if deadline_ns is not None:
            self._add_timer(deadline_ns, task)
        if condition is not None:
            self._conditions[task] = condition
        self._switch()

    def look(self, count: int = 1, condition: Callable[[], object] | None = None) -> None:
        """Counts an action that a busy loop may repeat, and lets time pass if it is one."""
        task = self.current
        task.looks += count
        if task.looks < task.looks_max:
            return
        # A loop that keeps an object for each look is not waiting: it may be setting timers that multiply. If time
        # passed, the node would be blamed for late replies, and only after thousands of turns.
        if task.looks_max == LOOKS_MAX // 2 and _count_objects() - task.objects >= task.looks:
            task.looks = 0
        else:
            looks_max = max(LOOKS_MIN, task.looks_max // 2)
            self.block(self.now_ns + MILLISECOND_NS, condition)
            task.looks_max = looks_max
        task.objects = _count_objects()

    def give_way(self, condition: Callable[[], object] | None = None) -> None:
        """Lets another ready task run, after a poll that has found nothing."""
        if self._ready:
            self._switch(stays_ready=True)
        self.look(LOOKS_PER_POLL, condition)

    def preempt(self) -> None:
        """Lets the seed decide whether another ready task runs first."""
        # The lock of imports is a real one, which would block all tasks. A finalizer may have interrupted a handover.
        if self._ready and not lock_held() and not self._is_collecting and self._choices.getrandbits(1):
            self._switch(stays_ready=True)

    def _add_timer(self, deadline_ns: int, task: Task) -> None:
        if len(self._timers) >= self._timers_max:
            self._timers = [timer for timer in self._timers if timer[2].wait == timer[1]]
            heapify(self._timers)
            self._timers_max = 64 + 2 * len(self._timers)
        heappush(self._timers, (deadline_ns, task.wait, task))

    def _switch(self, stays_ready: bool = False) -> None:
        task = self.current
        self.current = self._next_task()
        if stays_ready:
            self._ready.append(task)
        if self.current is not task:
            assert task.gate is not None, "a task that runs has a worker"
            self._hand_over(task.gate)

    def _hand_over(self, own_gate: LockType) -> None:
        """Lets the worker of the current task go on, and waits until this one may."""
        task = self.current
        if task.gate is None and not self._spare_gates:
            task.gate = _closed_gate()
            start_new_thread(self._work, (task.gate,))
        else:
            task.gate = task.gate or self._spare_gates.pop()
            task.gate.release()
        own_gate.acquire()

    def _work(self, gate: LockType) -> None:
        while True:
            self._run_body()
            self.current = self._next_task()
            if self.current.gate is None:
                self.current.gate = gate
            else:
                self._spare_gates.append(gate)
                self._hand_over(gate)

    def _run_body(self) -> None:
        body, self.current.body = self.current.body, None
        assert body is not None, "a task starts once"
        body()

    def _next_task(self) -> Task:
        """Takes one of the ready tasks. Turns end and begin until there is one."""
        wake_ns = None if self._ready else self._wake_tasks()
        while not self._ready:
            self.now_ns, self.wall_ns = self.channel.exchange(self.now_ns, wake_ns)
            wake_ns = self._wake_tasks()
        return self._ready.pop(int(self._choices.random() * len(self._ready)))

    def _wake_tasks(self) -> int | None:
        """Wakes the tasks whose deadline has come or whose condition holds. Returns the next deadline."""
        timers = self._timers
        while timers and (timers[0][0] <= self.now_ns or timers[0][2].wait != timers[0][1]):
            _, wait, task = heappop(timers)
            if task.wait == wait:
                self.wake(task)
        if self.channel.undelivered:
            self.channel.deliver()
        for task, condition in list(self._conditions.items()):
            try:
                holds = condition()
            except (OSError, ValueError):
                # A file was closed. The task gets this error when it evaluates the condition itself.
                holds = True
            if holds:
                self.wake(task)
        return timers[0][0] if timers else None


scheduler = Scheduler()

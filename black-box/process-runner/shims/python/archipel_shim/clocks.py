"""Clocks and sleeping: the modules `time` and `datetime`."""

from __future__ import annotations

import time

from .patching import on_import, replace_builtins
from .scheduler import scheduler
from .slips import warn_in_handler

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

# A real monotonic clock does not begin at 0, and programs use 0 for "long ago".
UPTIME_NS = 1000 * 10**9

_last_reading_ns = -1000


def _distinct_ns() -> int:
    """The time of the turn, but a microsecond after the last reading at least: programs make ids from readings."""
    global _last_reading_ns
    scheduler.look()
    _last_reading_ns = max(scheduler.now_ns, _last_reading_ns + 1000)
    return _last_reading_ns


def _wall_ns() -> int:
    return _distinct_ns() - scheduler.now_ns + scheduler.wall_ns


def _wall() -> float:
    return _wall_ns() / 1e9


def _counter_ns() -> int:
    return UPTIME_NS + _distinct_ns()


def _counter() -> float:
    return _counter_ns() / 1e9


def _monotonic() -> float:
    """Timers are computed from this clock, so it is exact."""
    scheduler.look()
    return (UPTIME_NS + scheduler.now_ns) / 1e9


def _clock_gettime_ns(clock: int) -> int:
    return _wall_ns() if clock == time.CLOCK_REALTIME else _counter_ns()


def _sleep(seconds: float) -> None:
    if not seconds >= 0:
        raise ValueError("sleep length must be non-negative")
    if seconds == 0:
        scheduler.give_way()
    else:
        warn_in_handler("time.sleep")
        scheduler.block(scheduler.deadline_after(seconds))


def _now_by_default(convert: Callable[[float], object]) -> Callable[..., object]:
    return lambda seconds=None: convert(_wall() if seconds is None else seconds)


def _patch_datetime(module: Any) -> None:
    real_date, real_datetime = module.date, module.datetime

    class StandIn(type):
        """What the real class creates also counts as an instance of the class that replaces it."""

        def __instancecheck__(cls, value: object) -> bool:
            return cls.__subclasscheck__(type(value))

        def __subclasscheck__(cls, other: type) -> bool:
            is_stand_in = cls in (module.date, module.datetime)
            return issubclass(other, cls.__bases__[0]) if is_stand_in else super().__subclasscheck__(other)

    def stand_in(real: type, **methods: Callable[..., object]) -> type:
        members = {name: classmethod(method) for name, method in methods.items()}
        return StandIn(real.__name__, (real,), {"__module__": "datetime", "__slots__": (), **members})

    def now(cls: Any, tz: object = None) -> object:
        return cls.fromtimestamp(_wall(), tz)

    def utcnow(cls: Any) -> object:
        return cls.now(module.timezone.utc).replace(tzinfo=None)

    def today(cls: Any) -> object:
        return cls.fromtimestamp(_wall())

    def pickle_as(cls: type) -> Callable[[Any], Any]:
        """`pickle` looks a class up by its name, where it finds the stand-in. `now().date()` is of the real class."""
        return lambda value: (cls, value.__reduce_ex__(4)[1])

    import copyreg

    module.date = stand_in(real_date, today=today)
    module.datetime = stand_in(real_datetime, now=now, utcnow=utcnow, today=today)
    copyreg.pickle(real_date, pickle_as(module.date))
    copyreg.pickle(real_datetime, pickle_as(module.datetime))


def install() -> None:
    """Replaces every function that reads a clock."""
    localtime, asctime, strftime = time.localtime, time.asctime, time.strftime
    functions: dict[str, Callable[..., object]] = {
        "time": _wall,
        "time_ns": _wall_ns,
        "monotonic": _monotonic,
        "monotonic_ns": _counter_ns,
        "clock_gettime": lambda clock: _clock_gettime_ns(clock) / 1e9,
        "clock_gettime_ns": _clock_gettime_ns,
        "sleep": _sleep,
        "localtime": _now_by_default(localtime),
        "gmtime": _now_by_default(time.gmtime),
        "ctime": _now_by_default(time.ctime),
        "asctime": lambda moment=None: asctime(moment or localtime(_wall())),
        "strftime": lambda pattern, moment=None: strftime(pattern, moment or localtime(_wall())),
    }
    for name in ("perf_counter", "process_time", "thread_time"):
        functions.update({name: _counter, f"{name}_ns": _counter_ns})
    replace_builtins(time, **functions)
    on_import("datetime", _patch_datetime)

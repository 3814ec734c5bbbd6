"""Random numbers that follow from the seed: `os.urandom`, `random`, `secrets` and `uuid`."""

from __future__ import annotations

import os
from _random import Random

from .patching import defer_import, hide_module, on_import, replace, replace_builtins

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

_source = Random()


def _random_bytes(size: int, flags: int = 0) -> bytes:
    return _source.getrandbits(8 * size).to_bytes(size, "little") if size else b""


def _patch_random(random: Any) -> None:
    real_seed = random.Random.seed

    def seed(generator: object, a: object = None, version: int = 2) -> None:
        real_seed(generator, _source.getrandbits(128) if a is None else a, version)

    replace(random.Random, seed=seed)
    replace(random, _urandom=os.urandom, seed=random._inst.seed)
    random.seed()


def _patch_uuid(uuid: Any) -> None:
    # The real functions read the clock in C, and start programs to find the address of a network card.
    address = _source.getrandbits(48) | 1 << 40
    replace(uuid, getnode=lambda: address, _generate_time_safe=None, _load_system_functions=lambda: None)


def defer_seeding() -> None:
    """Lets `random` draw its seed when the program imports it, even if a warm start or a `.pth` file has loaded it.

    Otherwise the order of the draws, and with it every random number, would differ between a check and its replay.
    """
    defer_import("random")


def install(seed: int) -> None:
    """Replaces every source of random numbers."""
    _source.seed(seed)
    replace_builtins(os, urandom=_random_bytes, getrandom=_random_bytes)
    hide_module("_uuid")
    on_import("random", _patch_random)
    on_import("uuid", _patch_uuid)

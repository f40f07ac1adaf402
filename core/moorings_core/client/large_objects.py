"""Large objects: which are, and the worker thread in which controllers and the scheduler work on them while the event loop answers."""

import asyncio
import gc
import pickle
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import ParamSpec, TypeVar

from moorings_core.base.limits import LARGE_CACHED_BYTES
from moorings_core.ports.objects import Object

P = ParamSpec("P")
T = TypeVar("T")
_worker = ThreadPoolExecutor(1, "large-object")  # one: more would share one processor, and take turns from the event loop


class _Enough(Exception):
    """More was written than had to be measured."""


class _Meter:
    """A file that keeps nothing but the size of what is written."""

    def __init__(self, most: int) -> None:
        self.size, self._most = 0, most

    def write(self, data: bytes | memoryview) -> None:
        self.size += len(data)
        if self.size > self._most:
            raise _Enough


def size_up_to(most: int, obj: Object) -> int:
    """Return roughly how many bytes an object has; of a larger one than `most` only that it is larger.

    To encode 3 MB as JSON, which goes by wholes, takes up to 20 ms. Pickle writes every 64 KiB, and ends there: 0.5 ms.
    """
    meter = _Meter(most)
    pickler = pickle.Pickler(meter, 5)
    pickler.fast = True  # equal texts count each time
    with suppress(_Enough):
        pickler.dump(obj)
    return meter.size


def is_large(obj: Object) -> bool:
    """Whether work on an object may block the event loop for too long; its managed fields are no part of that work."""
    metadata = obj.get("metadata") or {}
    if "managedFields" in metadata:
        obj = {**obj, "metadata": {name: value for name, value in metadata.items() if name != "managedFields"}}
    return size_up_to(LARGE_CACHED_BYTES, obj) > LARGE_CACHED_BYTES


async def run_in_worker_thread(function: Callable[P, T], *args: P.args, **options: P.kwargs) -> T:
    """Run a function in the worker thread and return its result; it must not change what the event loop uses meanwhile."""
    return await asyncio.get_running_loop().run_in_executor(_worker, lambda: function(*args, **options))


def free_gradually(garbage: list[object]) -> None:
    """Drop the only references to large structures, in the worker thread; the list is emptied.

    CPython frees a structure with all its parts in one step, during which no other thread runs.
    """
    _worker.submit(_free, garbage)


def _free(garbage: list[object]) -> None:
    while garbage:
        last = garbage.pop()
        if sys.getrefcount(last) == 2:  # `last` and the argument: its parts outlive it in the list, and go one by one
            garbage += gc.get_referents(last)

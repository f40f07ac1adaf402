"""Runs one step on many hosts at once, with a line of progress for each."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from typing import TypeVar

from moorings_core.base.terminal.progress import say
from moorings_core.ports.errors import MooringsError, reason_of

from .errors import StepFailed, listing

T = TypeVar("T")
AT_ONCE = 32


async def for_all(title: str, items: Mapping[str, T], work: Callable[[T], Awaitable[object]]) -> None:
    """Run work for each item, by name. One failure does not stop the others. Raises StepFailed with all failures."""
    if not items:
        return
    say(f"{title}:")
    slots = asyncio.Semaphore(AT_ONCE)
    failures: dict[str, str] = {}
    finished: list[str] = []

    async def run(name: str, item: T) -> None:
        async with slots:
            started = time.monotonic()
            try:
                await work(item)
            except (MooringsError, OSError) as error:
                failures[name] = reason_of(error).removeprefix(f"{name}: ")
        finished.append(name)
        outcome = "failed after" if name in failures else "done in"
        say(f"  [{len(finished)}/{len(items)}] {name} {outcome} {time.monotonic() - started:.1f} s")

    async with asyncio.TaskGroup() as tasks:
        for name, item in items.items():
            tasks.create_task(run(name, item))
    if failures:
        reasons = [f"{name}: {failures[name]}" for name in items if name in failures]
        raise StepFailed(listing(f"{title} failed. Correct this, then repeat the command to continue", reasons))

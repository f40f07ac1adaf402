"""Ends a client before and after every single call of a scenario, and sees what comes of it.

A scenario is a coroutine function that is given an endpoint and brings the cloud to what it should be. It is run once to count its calls,
then once for each of them: there the client ends, and nothing more of it arrives. Another one starts, as after a crash, and has to reach
the same end.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from tests.gates.rotation import every_nth

from .fault_proxy import MARK, Fault, FaultProxy

Scenario = Callable[[str], Awaitable[object]]
LIFE_SECONDS = 60.0


class Double(Protocol):
    """A cloud on loopback that can be emptied and tells what it has, without ids that differ between runs."""

    @property
    def url(self) -> str:
        """The endpoint."""

    def reset(self) -> None:
        """Forget everything."""

    def state(self) -> Mapping[str, Any]:
        """Return what exists, by name."""


@dataclass(frozen=True, slots=True)
class Crash:
    """Where a client ends: "before" or "after" the n-th call of an operation."""

    when: str
    operation: str
    occurrence: int

    @property
    def fault(self) -> Fault:
        """The same for the proxy."""
        return Fault("crash_before" if self.when == "before" else "crash_after", self.operation, self.occurrence)

    def __str__(self) -> str:
        return f"{self.when} {self.operation} {self.occurrence}"


@dataclass(slots=True)
class Report:
    """What a search found. calls: of the scenario without a crash; crashes: how many were tried; wrong: what was not as it should be."""

    calls: int = 0
    crashes: int = 0
    wrong: list[str] = field(default_factory=list)
    leftovers: int = 0
    """Resources that were left after deletions, over all crashes"""


class CrashSearch:
    """make: creates what is to be there; delete: removes it.

    prepare: called for each new cloud before anything else, for machines and for the state that a client keeps elsewhere.
    differing: a regular expression for what differs between clouds though all is well, as hashes of UIDs in names.
    every: tries each n-th crash only, starting at offset.
    recovery: how many more calls than without a crash a client may need after one.
    """

    def __init__(
        self, double: Double, make: Scenario, delete: Scenario, *, prepare: Callable[[], Awaitable[object]] | None = None, every: int = 1,
        recovery: int = 20, mark: str = MARK, differing: str = "", offset: int = 0,
    ) -> None:  # fmt: skip
        self._double, self._make, self._delete, self._prepare = double, make, delete, prepare
        self._every, self._recovery, self._mark, self._differing = every, recovery, mark, differing
        self._offset = offset
        self._report, self._where = Report(), "no crash"

    async def run(self) -> Report:
        """Try all crashes. Raises what the scenario raises where nothing went wrong yet."""
        empty = await self._new_cloud()
        made = await self._live(self._make, first=True)
        there = self._state()
        await self._settled()
        deleted = await self._live(self._delete, first=True)
        self._expect_state("deletion", empty)
        self._report.calls = len(made.log) + len(deleted.log)
        for crash in self._crashes(made):
            await self._new_cloud()
            await self._crash(crash, self._make, len(made.log))
            self._expect_state("creation", there)
            await self._settled()
            await self._live(self._delete)
            self._expect_state("deletion", empty)
        for crash in self._crashes(deleted):
            await self._new_cloud()
            await self._live(self._make)
            await self._crash(crash, self._delete, len(deleted.log))
            self._expect_state("deletion", empty)
        return self._report

    def _crashes(self, life: FaultProxy) -> Sequence[Crash]:
        crashes = [Crash(when, call.operation, call.occurrence) for call in life.log for when in ("before", "after")]
        return every_nth(crashes, self._every, self._offset)

    async def _new_cloud(self) -> Mapping[str, Any]:
        self._double.reset()
        if self._prepare is not None:
            await self._prepare()
        return self._state()

    def _state(self) -> Mapping[str, Any]:
        """Return what exists, with "*" for what may differ."""
        state = self._double.state()
        if not self._differing:
            return state
        masked = [
            [re.sub(self._differing, "*", text) for text in (name, json.dumps(facts, sort_keys=True))] for name, facts in state.items()
        ]
        found: dict[str, Any] = {}
        for name, facts in sorted(masked):
            while name in found:
                name += " again"
            found[name] = json.loads(facts)
        return found

    async def _crash(self, crash: Crash, scenario: Scenario, calls: int) -> None:
        """Let one client end in the middle, and another one go on."""
        self._report.crashes += 1
        self._where = f"crash {crash}"
        await self._live(scenario, crash.fault)
        after = await self._live(scenario)
        self._expect(len(after.log) <= calls + self._recovery, f"{len(after.log)} calls after it, {calls} without it")

    async def _settled(self) -> None:
        """See that a sync which finds everything as it should be changes nothing."""
        again = await self._live(self._make)
        self._expect(not again.writes, f"the second sync writes: {again.writes}")

    async def _live(self, scenario: Scenario, *faults: Fault, first: bool = False) -> FaultProxy:
        """Run a client until its scenario or its life ends."""
        loop = asyncio.get_running_loop()
        with FaultProxy(self._double.url, faults, mark=self._mark) as proxy:
            task = asyncio.ensure_future(scenario(proxy.url))
            proxy.crashed = lambda: loop.call_soon_threadsafe(task.cancel)
            done, _ = await asyncio.wait([task], timeout=LIFE_SECONDS)
            if not done:
                task.cancel()
                await asyncio.wait([task])
                raise TimeoutError(f"the scenario has not ended within {LIFE_SECONDS:g} s; its last calls: {proxy.log[-3:]}")
            error = None if task.cancelled() else task.exception()
            if error is not None and first:
                raise error
            self._expect(error is None or proxy.dead, f"the scenario failed: {error}")  # one that ends may say anything
        self._expect(not proxy.unmarked, f"made without an owner mark: {proxy.unmarked}")
        return proxy

    def _expect(self, condition: bool, message: str) -> None:
        if not condition:
            self._report.wrong.append(f"{self._where}: {message}")

    def _expect_state(self, what: str, expected: Mapping[str, Any]) -> None:
        """Compare what exists, and see that no disk has two machines."""
        found = self._state()
        twice = [name for name, each in found.items() if len(machines(name, each)) > 1]
        self._expect(not twice, f"attached twice: {twice}")
        if what == "deletion":
            self._report.leftovers += len(found.keys() - expected.keys())
        self._expect(found == expected, f"after {what}: {differences(expected, found)}")


def machines(name: str, resource: Any) -> Sequence[str]:
    """Return the machines that have a disk: Compute Engine calls them its users."""
    field = "users" if "/disks/" in name else "attached"
    return resource.get(field) or () if isinstance(resource, Mapping) else ()


def differences(expected: Mapping[str, Any], found: Mapping[str, Any]) -> str:
    """Return in words how two states differ."""
    missing, left = expected.keys() - found.keys(), found.keys() - expected.keys()
    other = [f"{name} is {found[name]}, not {expected[name]}" for name in expected.keys() & found.keys() if found[name] != expected[name]]
    words = [f"missing {sorted(missing)}" if missing else "", f"left over {sorted(left)}" if left else "", *other]
    return "; ".join(word for word in words if word)


def program(command: Callable[[str], Sequence[str]], until: Callable[[], Awaitable[object]]) -> Scenario:
    """Return the scenario of a program that runs until a condition holds: it is killed then, and where a client ends."""

    async def run(url: str) -> None:
        process = await asyncio.create_subprocess_exec(*command(url), stdin=asyncio.subprocess.DEVNULL)
        try:
            await until()
        finally:
            process.kill()
            await process.wait()

    return run

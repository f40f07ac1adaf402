"""Freezes the cgroup of a pod. Source: the kernel's cgroup-v1/freezer-subsystem.rst, and cgroup-v2.rst on cgroup.freeze."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from moorings_core.base.polling import Attempts
from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, is_unified

GUARD = Path(__file__).with_name("thaw_guard.py")
FREEZE_SECONDS = 10.0
POLL_SECONDS = 0.005


class Freezer:
    """The freezer of one cgroup. Methods raise OSError."""

    def __init__(self, cgroup: str) -> None:
        is_v2 = is_unified()
        self._hierarchy = ROOT if is_v2 else ROOT / "freezer"
        self._directory = self._hierarchy / cgroup.lstrip("/")
        self._control = self._directory / ("cgroup.freeze" if is_v2 else "freezer.state")
        self._state = self._directory / ("cgroup.events" if is_v2 else "freezer.state")
        self._on, self._off = ("1", "0") if is_v2 else ("FROZEN", "THAWED")

    @property
    def is_absent(self) -> bool:
        """Whether the kernel has a freezer, but not this cgroup."""
        return self._hierarchy.is_dir() and not self._directory.exists()

    @property
    def is_frozen(self) -> bool:
        return not {"FROZEN", "frozen 1"}.isdisjoint(self._state.read_text().splitlines())

    def thaw(self) -> None:
        """Let the processes run."""
        with suppress(FileNotFoundError):
            self._control.write_text(self._off)

    @asynccontextmanager
    async def frozen(self, lease_seconds: float) -> AsyncIterator[Callable[[], None]]:
        """Freeze for the block, which gets a function that renews the lease. Another process thaws if this one can't."""
        command = [sys.executable, "-I", "-S", str(GUARD), str(self._control), self._off, str(lease_seconds)]
        pipe = asyncio.subprocess.PIPE
        guard = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, start_new_session=True)
        assert guard.stdout is not None

        def renew() -> None:
            if guard.stdin is None or guard.stdin.is_closing():
                raise OSError("the process that guards the pause has ended")
            guard.stdin.write(b"\n")

        try:
            async with asyncio.timeout(FREEZE_SECONDS):
                is_ready = await guard.stdout.readline()
            if not is_ready:
                raise OSError("the process that guards the pause did not start")
            await self._freeze()
            yield renew
        finally:
            self.thaw()
            with suppress(ProcessLookupError):
                guard.kill()
            await guard.wait()

    async def _freeze(self) -> None:
        async for _ in Attempts(FREEZE_SECONDS, POLL_SECONDS):
            self._control.write_text(self._on)  # cgroup v1 may miss a process that was forking
            if self.is_frozen:
                return
        raise OSError(f"its processes were not frozen within {FREEZE_SECONDS:g} s")

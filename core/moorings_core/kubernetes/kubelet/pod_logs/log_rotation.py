"""Container log rotation: the runtime begins a new file, of the older ones few are kept, compressed but for the newest.

The newest of them stays as it is, for collectors that are still reading it. The container log manager of a node rotates its logs, and keeps
the links by which collectors find them. Source: upstream's pkg/kubelet/logs/container_log_manager.go, and containerLogMaxSize and
containerLogMaxFiles of the KubeletConfiguration.
"""

import asyncio
import os
import shutil
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.ports.cluster import KubeletConfig
from moorings_core.ports.runtime import ContainerState, Runtime, RuntimeFailure

from . import links, log_paths

log = get_logger(__name__)
LOOK_SECONDS = 10.0
"""Source: containerLogMonitorInterval of the KubeletConfiguration"""
COMPRESSED = ".gz"
UNFINISHED = ".tmp"
CHUNK = 1 << 20


class Plan(NamedTuple):
    """What is done with the older files of a log before it is rotated."""

    remove: frozenset[str]
    compress: frozenset[str]


def plan(older: Collection[str], most: int) -> Plan:
    """Return what makes room for one more file, by the names of the older ones. Pure."""
    unused = {name for name in older if name.endswith(UNFINISHED) or f"{name}{COMPRESSED}" in older}
    used = sorted(set(older) - unused)
    kept = used[max(len(used) - (most - 2), 0) :]  # beside the one that becomes old now, and the new one
    return Plan(frozenset(set(older) - set(kept)), frozenset(name for name in kept if not name.endswith(COMPRESSED)))


def make_room(log: Path, most: int) -> None:
    """Do what is planned for the older files of a log. Raises OSError. Blocks."""
    found = plan([file.name for file in log.parent.glob(f"{log.name}.*")], most)
    for name in found.remove:
        (log.parent / name).unlink(missing_ok=True)
    for name in found.compress:
        _compress(log.parent / name)


async def rotate(log: Path, reopen: Callable[[], Awaitable[None]]) -> None:
    """Have the runtime write a new file at a log's path; where it fails, the old one is there again. Raises as reopen, OSError."""
    old = log.with_name(f"{log.name}.{time.strftime('%Y%m%d-%H%M%S')}")
    log.rename(old)
    try:
        await reopen()
    except BaseException:
        if not log.exists():
            old.rename(log)
        raise


def _compress(file: Path) -> None:
    import gzip  # here: most nodes of labs never compress a log

    unfinished = file.with_name(f"{file.name}{UNFINISHED}")
    with file.open("rb") as source, gzip.open(unfinished, "wb", compresslevel=6) as target:
        os.fchmod(target.fileno(), os.fstat(source.fileno()).st_mode & 0o777)
        shutil.copyfileobj(source, target, CHUNK)
    unfinished.rename(file.with_name(f"{file.name}{COMPRESSED}"))
    file.unlink()


class ContainerLogManager:
    """The log files of one node. root: the agent's."""

    def __init__(self, runtime: Runtime, root: Path, runs: Callable[[], Sequence[ContainerState]], config: KubeletConfig) -> None:
        self._config = config
        self._runtime, self._logs, self._links, self._runs = runtime, root / log_paths.LOGS, root / log_paths.LINKS, runs
        self._linked: dict[str, str] | None = None
        self._failed = RepeatFilter(log.warning)

    async def link(self) -> None:
        """Make the links those of the runs that there are now."""
        wanted = links.wanted(self._runs())
        if wanted == self._linked:
            return
        try:
            await asyncio.to_thread(self._link, wanted)
            self._linked = wanted
        except OSError as error:
            self._failed("links to container logs not made", error=str(error))

    async def run(self) -> None:
        """Rotate logs that are full until cancelled, or until the runtime says that it can't."""
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            for run in self._runs():
                if run.state == "running" and not await self._look(run):
                    return

    async def _look(self, run: ContainerState) -> bool:
        """Rotate a log if it is full; return whether the runtime can do that."""
        path, reopen = self._logs / log_paths.log_path(run), partial(self._runtime.reopen_log, run.id)
        try:
            if not path.exists():  # the agent ended while it was rotated
                await reopen()
            elif path.stat().st_size >= self._config.container_log_max_size:
                await asyncio.to_thread(make_room, path, self._config.container_log_max_files)
                await rotate(path, reopen)
        except (OSError, RuntimeFailure) as error:
            log.warning("log not rotated", path=str(path), error=str(error))
            return not (isinstance(error, RuntimeFailure) and error.code == "UNIMPLEMENTED")
        return True

    def _link(self, wanted: dict[str, str]) -> None:
        self._links.mkdir(parents=True, exist_ok=True)
        links.apply(self._links, wanted)

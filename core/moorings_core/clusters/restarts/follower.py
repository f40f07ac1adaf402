"""The component of a server or an agent that answers checks and requests for restarts."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from moorings_core.base import problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.config.cluster_map import FILE
from moorings_core.config.parameters import Problem
from moorings_core.config.passwords import insert_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.objects import Object
from moorings_core.swaps.choice import config_of

from .messages import MAX_FIELDS, MAX_TEXT, Report, Restart, check_of, encode, restart_of
from .settings import differing

log = get_logger(__name__)
SETTLE_SECONDS = 1.0
"""How long a restarted process runs before it answers, so that components that fail at once are noticed"""
RETRIES = Backoff(0.2, 5.0)


class RestartFollower(ABC):
    """`due` is set when the process is to stop its components and replace itself."""

    def __init__(self, client: Client, process: str, config: ClusterConfig, sections: Collection[str]) -> None:
        """process: its name in requests. config: what it has started with. sections: those that it reads only then."""
        self.due = asyncio.Event()
        self._client = client
        self._process = process
        self._config = config
        self._sections = sections
        self._report = Report()
        self._published: Report | None = None
        self._compared: object = None
        self._has_just_started = True

    @abstractmethod
    def unusable(self, config: ClusterConfig, changed: Collection[str]) -> Iterable[Problem]:
        """Yield the changed fields that can't work on this machine, and any other that would prevent a start. Blocks."""

    @abstractmethod
    def prepare(self, text: str, request: Restart) -> None:
        """Make sure that the next start uses this cluster file. Blocks. Raises MooringsError, OSError."""

    @abstractmethod
    async def publish(self, report: str) -> None:
        """Show the report in the API. Raises ApiError."""

    def troubles(self) -> Mapping[str, str]:
        """Return what is wrong with this process now, by name."""
        return problems.current()

    async def evictions(self, config: ClusterConfig) -> Sequence[str]:
        """Return the signals for which this process would begin to evict pods with other settings."""
        return ()

    async def start_error(self) -> str:
        """Return why this process has not started as it was asked to, once that is known."""
        await asyncio.sleep(SETTLE_SECONDS)
        return ""

    async def run(self) -> None:
        """Serve until cancelled."""
        changed = asyncio.Event()
        informer = cluster_file_informer(self._client)
        informer.on_change(lambda old, new: changed.set())
        warn = RepeatFilter(log.warning)
        delay = 0.0
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(informer.run())
            while not self.due.is_set():
                await changed.wait()
                changed.clear()
                try:
                    for config_map in list(informer.items.values()):
                        await self._answer(config_map)
                    delay = 0.0
                except (ApiError, TimeoutError) as error:
                    warn("reporting the settings failed", error=str(error))
                    await asyncio.sleep(delay := RETRIES.after(delay))
                    changed.set()

    async def _answer(self, config_map: Object) -> None:
        stored = (config_map.get("data") or {}).get(FILE, "")
        check = check_of(config_map)
        request = restart_of(config_map)
        if check and check.id != self._report.checked:
            self._report = replace(self._report, checked=check.id, objection=await asyncio.to_thread(self._objection, check.settings))
            evictions = () if self._report.objection else await self.evictions(config_of(check.settings))
            self._report = replace(self._report, troubles=tuple(self.troubles()), evictions=tuple(evictions))
        if self._compared != (stored, self._report.checked):  # the Secret is not watched: a check follows a change of passwords
            await self._compare(stored)
            self._compared = (stored, self._report.checked)
        if request and request.process == self._process and request.id != self._report.restarted:
            error = await self.start_error() if self._has_just_started else await self._restart(stored, request)
            if self.due.is_set():
                return
            troubles = "; ".join(f"{name}: {message}" for name, message in self.troubles().items())
            self._report = replace(self._report, troubles=tuple(self.troubles()))
            self._report = replace(self._report, restarted=request.id, error=error[:MAX_TEXT], problems=troubles[:MAX_TEXT])
        self._has_just_started = False
        if self._report != self._published:
            await self.publish(encode(self._report))
            self._published = self._report

    async def _compare(self, stored: str) -> None:
        try:
            config = config_of(stored)
        except MooringsError as error:
            log.warning("reading the stored cluster file failed", error=str(error))
            return
        if config.addons or config.runtime.parameters:  # only these can have passwords
            config = config_of(insert_passwords(stored, await read_passwords(self._client)))
        self._report = replace(self._report, outdated=tuple(differing(self._config, config, self._sections)[:MAX_FIELDS]))

    def _objection(self, text: str) -> str:
        try:
            config = config_of(text)
        except MooringsError as error:
            return str(error)[:MAX_TEXT]
        paths = differing(self._config, config, self._sections)
        unusable = self.unusable(config, paths) if paths else ()
        return "; ".join(f"{problem.path}: {problem.text}" for problem in unusable)[:MAX_TEXT]

    async def _restart(self, stored: str, request: Restart) -> str:
        """Set `due`, or return why not."""
        if objection := await asyncio.to_thread(self._objection, stored):
            return f"{objection}; it was not restarted"
        text = insert_passwords(stored, await read_passwords(self._client))
        try:
            await asyncio.to_thread(self.prepare, text, request)
        except (MooringsError, OSError) as error:
            return f"{error}; it was not restarted"
        log.info("restarting for changed settings", fields=",".join(self._report.outdated))
        self.due.set()
        return ""

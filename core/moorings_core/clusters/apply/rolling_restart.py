"""Has servers and agents check new settings, and restarts them one at a time.

The request stays in the ConfigMap until its process is back. So no later or concurrent command takes a second one down meanwhile.
"""

from __future__ import annotations

import asyncio
import secrets
import time
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress

from moorings_core.base.name_lists import some
from moorings_core.base.polling import Attempts
from moorings_core.client.editing import edit
from moorings_core.client.health import SKIP_ADVICE, Unhealthy
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.clusters.restarts.messages import CHECK, RESTART, Check, Report, Restart, check_of, encode, restart_of
from moorings_core.clusters.restarts.settings import OF_AGENTS, OF_SERVERS, settings_of, with_settings
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.config.passwords import extract_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.swaps.stored_file import annotate
from moorings_core.swaps.swapping import Say

from .processes import Process, find_process, list_processes

POLL_SECONDS = 0.2
RECHECK_SECONDS = 2.0
BUSY = "another `moorings apply` is running: repeat this command when it has finished"
GIVE_UP = f"kubectl -n {NAMESPACE} annotate configmap {NAME} {RESTART}-"


class RestartFailed(MooringsError):
    """A process can't run with the new settings."""


class RestartTimeout(MooringsError):
    """A process has not answered in time."""

    exit_code = 3


class RollingRestart:
    """timeout: seconds for each answer. All methods raise RestartFailed, RestartTimeout, ApiError."""

    def __init__(self, client: Client, timeout: float, say: Say) -> None:
        self._client = client
        self._timeout = timeout
        self._say = say

    async def check(self, text: str) -> list[Process]:
        """Have all running processes judge a file on their machines; return all processes, with reports that are up to date."""
        sections = [section for section in (*OF_SERVERS, *OF_AGENTS) if not section.startswith("lab.")]
        check = Check(secrets.token_hex(6), with_settings("", settings_of(extract_passwords(text)[0], sections)))
        processes: list[Process] = []

        async def silent() -> str:
            if check_of(await self._client.get(CONFIG_MAPS, NAME, NAMESPACE)) != check:
                raise RestartFailed(BUSY)
            processes[:] = await list_processes(self._client)
            titles = [title for title, report in _reports(processes) if report.checked != check.id]
            return f"{some(titles)} did not check the settings" if titles else ""

        await annotate(self._client, {CHECK: encode(check)})
        await self._wait(silent, "Next: moorings cluster status")
        await annotate(self._client, {CHECK: None})
        if objections := [f"{title}: {report.objection}" for title, report in _reports(processes) if report.objection]:
            raise RestartFailed(some(objections, "\n"))
        return processes

    async def take_over(self) -> str:
        """Wait for the restart that an earlier command has asked for, if any; return its process."""
        request = restart_of(await self._client.get(CONFIG_MAPS, NAME, NAMESPACE))
        if request is None:
            return ""
        self._say(f"  {request.title}: waiting for its earlier restart")
        await self._await_return(request)
        return request.process

    async def restart(self, process: Process) -> None:
        """Return when a process runs with the stored file."""
        started = time.monotonic()
        request = Restart(secrets.token_hex(6), process.id, process.kept, process.title, process.is_ready)
        if not await self._exchange(None, request):
            raise RestartFailed(BUSY)
        self._say(f"  {process.title}: restarting")
        back = await self._await_return(request)
        if back is None or back.report is None:
            self._say(f"  {process.title}: has left the cluster")
            return
        if back.report.error or back.outdated:
            raise RestartFailed(f"{process.title}: {back.report.error or f'it still runs with another {back.outdated[0]}'}")
        warning = f"; it reports: {back.report.problems}" if back.report.problems else ""
        self._say(f"  {process.title}: back after {time.monotonic() - started:.1f} s{warning}")

    async def confirm(self, identity: str, earlier: Collection[str], text: str) -> None:
        """Wait until a restarted process has no troubles but earlier ones; some pass as it starts up. Raises Unhealthy."""
        async for attempt in Attempts(self._timeout, RECHECK_SECONDS):
            if attempt > 1:
                await self.check(text)
            process = await find_process(self._client, identity)
            if process is None or process.report is None or not (new := process.troubles.difference(earlier)):
                return
            problem = f"{process.title} is not well since its restart ({process.report.problems or some(new)})"
        raise Unhealthy(f"{problem}. Correct the file, or apply the previous one; {SKIP_ADVICE}")

    async def _await_return(self, request: Restart) -> Process | None:
        process: Process | None = None

        async def missing() -> str:
            nonlocal process
            process = await find_process(self._client, request.process)
            if process is None and request.process.startswith("node/"):
                return ""
            if process is None or process.report is None or process.report.restarted != request.id:
                return f"{request.title} has not come back"
            return f"{request.title} is not Ready" if request.was_ready and not process.is_ready and not process.outdated else ""

        await self._wait(missing, f"Read its log. No other process restarts until it is back; to continue without it: {GIVE_UP}")
        await self._exchange(request, None)
        return process

    async def _exchange(self, old: Restart | None, new: Restart | None) -> bool:
        """Replace the request, unless another command has been faster."""
        patch = {"metadata": {"annotations": {RESTART: new and encode(new)}}}
        return await edit(self._client, CONFIG_MAPS, NAME, NAMESPACE, lambda stored: patch if restart_of(stored) == old else None)

    async def _wait(self, probe: Callable[[], Awaitable[str]], advice: str) -> None:
        """Poll until the probe finds nothing missing. The server that answers it may be the one that restarts."""
        problem = "the API does not answer"
        with suppress(TimeoutError):
            async with asyncio.timeout(self._timeout):
                while problem := await _ask(probe):
                    await asyncio.sleep(POLL_SECONDS)
                return
        raise RestartTimeout(f"after {self._timeout:g}s: {problem}. {advice}")


def _reports(processes: list[Process]) -> list[tuple[str, Report]]:
    return [(process.title, process.report) for process in processes if process.report and process.is_running]


async def _ask(probe: Callable[[], Awaitable[str]]) -> str:
    try:
        return await probe()
    except (ApiError, OSError) as error:
        return f"the API does not answer: {error}"

"""A server's side of restarts through the API: what it checks on its machine, and the verdict on a trial of new settings."""

import asyncio
import os
import tempfile
from collections.abc import Collection, Iterator
from pathlib import Path

from moorings_core.base import problems
from moorings_core.config.parameters import Problem
from moorings_core.config.validation import server_files
from moorings_core.kubernetes.api.identity_lease import IdentityLease
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig

from .applied_settings import AppliedSettings
from .follower import SETTLE_SECONDS, RestartFollower
from .messages import SERVER_REPORT, Report, Restart, encode
from .settings import OF_SERVERS

ESSENTIAL = ("scheduler", "encryption")
"""Components whose failure rejects a trial"""


class ServerRestarts(RestartFollower):
    """Reports on the server's Lease."""

    def __init__(self, client: Client, lease: IdentityLease, config: ClusterConfig, settings: AppliedSettings) -> None:
        super().__init__(client, f"lease/{lease.name}", config, OF_SERVERS)
        self._lease = lease
        self._settings = settings
        lease.report(**{SERVER_REPORT: encode(Report())})

    async def run(self) -> None:
        """Judge a trial, then serve until cancelled."""
        if self._settings.is_trial and (failure := await self._confirm()):
            await asyncio.to_thread(self._settings.reject, failure)
            self.due.set()
        await super().run()

    async def _confirm(self) -> str:
        await asyncio.sleep(SETTLE_SECONDS)
        if failures := [f"{name}: {message}" for name, message in problems.current().items() if name in ESSENTIAL]:
            return "; ".join(failures)
        try:
            await asyncio.to_thread(self._settings.confirm)
        except OSError as error:
            return str(error)
        return ""

    async def start_error(self) -> str:
        """Return why the last trial has failed."""
        return self._settings.error and f"{self._settings.error}; it runs with its previous settings again"

    def unusable(self, config: ClusterConfig, changed: Collection[str]) -> Iterator[Problem]:
        """Yield the files and directories that this server can't use. Blocks."""
        if unreadable := list(server_files(config)):  # also unchanged ones: the previous settings would not start either
            yield from unreadable
            return
        backups = config.server.backups
        directories = {"server.audit.directory": config.server.audit.directory, "server.backups.to": "" if backups.scheme else backups.to}
        for field, directory in directories.items():
            if field in changed and directory and (reason := _why_unwritable(Path(directory))):
                yield Problem(field, f"can't write to {directory}: {reason}")

    def prepare(self, text: str, request: Restart) -> None:
        """Record the trial. Blocks. Raises MooringsError, OSError."""
        self._settings.propose(text, [section for section in OF_SERVERS if section not in request.kept])

    async def publish(self, report: str) -> None:
        """Put the report into the Lease's status."""
        self._lease.report(**{SERVER_REPORT: report})


def _why_unwritable(directory: Path) -> str:
    """Try a write, since access(2) says yes to root almost anywhere. A missing directory would be created in its nearest parent."""
    try:
        with tempfile.TemporaryFile(dir=next(filter(os.path.lexists, (directory, *directory.parents)))):
            return ""
    except OSError as error:
        return error.strerror or str(error)

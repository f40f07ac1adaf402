"""The agent's part of the standby: takes over the sockets, runs the keeper, and keeps the saved state current."""

import asyncio
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.base import dns_answers, programs
from moorings_core.base.component_helpers import dns_standby
from moorings_core.base.descriptors import short_path
from moorings_core.base.dns_answers import DnsAnswer
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import run_all
from moorings_core.ports.dns import MAX_TTL
from moorings_proxy.dns.trimmed_objects import Source

from . import saved_state
from .saved_state import Settings

log = get_logger(__name__)
KEEPER = Path(__file__).with_name("keeper.py")
PYTHON = Path(sys.executable).parent.resolve() / Path(sys.executable).name
"""This release's environment, also after an upgrade has moved a link to it"""
MAX_SOCKETS = 64
SAVE_SECONDS = 1.0
RECORDS_PER_SECOND = 2000
"""Larger clusters are saved less often, which bounds the share of a core that saving takes"""


class Standby:
    """Its failures are reported as the node's problems, and never end the agent's own server."""

    def __init__(self, run: Path, settings: Callable[[], Settings], records: Callable[[], list[Source]]) -> None:
        self._run = run
        self._directory = run / dns_standby.DIRECTORY
        self._settings = settings
        self._records = records
        self.records_changed = asyncio.Event()

    def kept_sockets(self) -> list[socket.socket]:
        """Return the sockets of the previous server, if a keeper has them. Blocks."""
        try:
            with dns_standby.connected(self._run) as connection:
                descriptors = socket.recv_fds(connection, 1, MAX_SOCKETS)[1]
        except (FileNotFoundError, ConnectionError):
            return []
        except OSError as error:
            log.warning("taking over the DNS sockets failed", error=str(error))
            return []
        sockets = [socket.socket(fileno=descriptor) for descriptor in descriptors]
        for sock in sockets:
            sock.set_inheritable(False)
        return sockets

    async def run(self, sockets: Sequence[socket.socket]) -> None:
        """Run until cancelled; the keeper stays."""
        await run_all(
            {"DNS standby": partial(self._keep, sockets), "DNS standby records": self._save_records, "DNS standby settings": self._exchange}
        )

    async def _keep(self, sockets: Sequence[socket.socket]) -> None:
        """Every server starts its own keeper, so that an upgrade replaces that too."""
        loop = asyncio.get_running_loop()
        link, other_end = socket.socketpair()
        with link:
            with other_end:
                await self._start_keeper(other_end, sockets)
            link.setblocking(False)
            while ping := await loop.sock_recv(link, 1):
                await loop.sock_sendall(link, ping)
        raise ConnectionError("the process that keeps the DNS sockets has ended")

    async def _start_keeper(self, link: socket.socket, sockets: Sequence[socket.socket]) -> None:
        with socket.socket(socket.AF_UNIX) as listener, short_path(self._directory) as directory:
            path = directory / f"{dns_standby.SOCKET}.new"
            path.unlink(missing_ok=True)
            listener.bind(str(path))
            listener.listen()
            descriptors = [sock.fileno() for sock in (link, listener, *sockets)]
            await programs.run_async(
                [PYTHON, "-I", "-S", KEEPER, self._directory.absolute() / dns_standby.SOCKET, *map(str, descriptors)],
                timeout=programs.GENEROUS_SECONDS,
                pass_fds=descriptors,
                start_new_session=True,
                cwd="/",
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            )

    async def _save_records(self) -> None:
        while True:
            self.records_changed.clear()
            records = self._records()
            await asyncio.to_thread(saved_state.write, self._directory / saved_state.RECORDS, records)
            await asyncio.sleep(max(SAVE_SECONDS, len(records) / RECORDS_PER_SECOND))
            await self.records_changed.wait()

    async def _exchange(self) -> None:
        """Polled, because resolv.conf and the watched clients change without notice."""
        saved = None
        while True:
            settings = self._settings()
            if settings != saved:
                await asyncio.to_thread(saved_state.write, self._directory / saved_state.SETTINGS, [settings._asdict()])
                saved = settings
            await asyncio.sleep(SAVE_SECONDS)
            if dns_answers.listeners:
                with suppress(FileNotFoundError):
                    await self._admit_answers()

    async def _admit_answers(self) -> None:
        """Show the pod network the stand-in's answers that pods may still use; they would stay closed until the pod asks again."""
        path = self._directory / saved_state.ANSWERS
        taken = path.rename(path.with_suffix(".taken"))
        for answered_at, (client, name, addresses) in await asyncio.to_thread(saved_state.read, taken):
            age = int(time.monotonic() - answered_at)
            current = {address: max(ttl - age, 0) for address, ttl in addresses.items() if 0 <= age < max(ttl, MAX_TTL)}
            if current and (listener := dns_answers.listeners.get(client)):
                await listener(DnsAnswer(client, name, current))
        taken.unlink()

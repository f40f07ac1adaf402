"""The data plane: changes HAProxy through its runtime API, and reloads it where that can't be done or has failed."""

from __future__ import annotations

import asyncio
import errno
import resource
import socket
import subprocess
import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric
from moorings_core.base.threads import run_to_completion
from moorings_core.ports.gateway import RUN_DIRECTORY
from moorings_core.ports.node import NodeContext
from moorings_gateway.model import is_udp, node_ports
from moorings_gateway.node.data_plane import DataPlane, internal_ranges
from moorings_gateway.node.endpoints import Endpoints
from moorings_gateway.parameters import IDLE_SECONDS, MAX_CONNECTIONS, RELOAD_GRACE_SECONDS
from moorings_gateway.routing_table import Changes, RoutingTable

from .access_log import AccessLog
from .client_rules import ClientPolicy
from .configuration import SOCKET, Settings
from .process import HaproxyError, Process
from .route_metrics import route_metrics
from .runtime_api import DONE, RuntimeApi, failure
from .slots import Slot, Slots
from .state import State

log = get_logger(__name__)
TIDY_SECONDS = 1.0
DESCRIPTORS_PER_CLIENT = 4


class Haproxy(DataPlane):
    """One node's HAProxy, as `node.data_plane.DataPlane` asks for it."""

    serves_standby_ports = True

    def __init__(self, settings: Settings, access_log: AccessLog | None) -> None:
        self._settings, self._access_log = replace(settings, log=access_log is not None), access_log
        self._process = Process(settings.directory)
        self._state: State | None = None
        self._api: RuntimeApi | None = None
        self._tidied = 0.0
        self.reloads = 0

    @classmethod
    def of(cls, context: NodeContext, parameters: Mapping[str, Any]) -> Haproxy:
        """Return the data plane of a node. HAProxy does not start when it may not open enough files for its connections."""
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1] // DESCRIPTORS_PER_CLIENT
        connections, kubelet = min(parameters.get("maxConnections", MAX_CONNECTIONS), most), context.config.kubelet
        settings = Settings(context.run / RUN_DIRECTORY, context.addresses, parameters.get("idleSeconds", IDLE_SECONDS), connections)
        clients = ClientPolicy.of(parameters, internal_ranges(context))
        settings = replace(settings, clients=clients, grace_seconds=parameters.get("reloadGraceSeconds", RELOAD_GRACE_SECONDS))
        access_log = AccessLog(context.root / "gateway" / "access.log", kubelet.container_log_max_size, kubelet.container_log_max_files)
        return cls(settings, access_log if parameters.get("accessLog", True) else None)

    async def sync(self, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]) -> None:
        """Follow changes. Raises HaproxyError, OSError."""
        if self._state is None:
            return await self._reload(table, endpoints)
        has_new_sources = endpoints.sources != self._state.slots.sources
        is_news = changes.frontends or changes.locations or changes.certificates or services or has_new_sources
        commands = await asyncio.to_thread(self._state.follow, table, endpoints, changes, services) if is_news else []
        if commands is None or not await self._apply(commands) or not await self._tidy(self._state.slots):
            await self._reload(table, endpoints)

    @property
    def taken_ports(self) -> Collection[int]:  # type: ignore[override]
        """The node ports that are not served because another program holds them."""
        return self._settings.taken_ports

    def keep_alive(self, is_wanted: bool) -> None:
        """A change takes a reload, by which the present process ends its kept connections."""
        if is_wanted != self._settings.keep_alive:
            self._settings, self._state = replace(self._settings, keep_alive=is_wanted), None

    def metrics(self) -> Iterable[Metric]:
        """Return the metrics by route, and the number of reloads. Blocks."""
        return [
            Metric("moorings_gateway_reloads", "Starts and reloads of HAProxy", (), self.reloads),
            *route_metrics(self._settings.directory / SOCKET),
        ]

    async def close(self) -> None:
        """Close the connection to HAProxy."""
        problems.clear("gateway", "passwords")
        if self._api is not None:
            self._api.close()

    def is_running(self) -> bool:
        """Whether a process serves."""
        return bool(self._process.running())

    async def hand_over(self, table: RoutingTable, endpoints: Endpoints) -> None:
        """Start a last process without node ports: a stopping one needs a successor for kept connections and for its own requests."""
        self._settings = replace(self._settings, is_last=True)
        if table.frontends:
            await run_to_completion(self._start_last, table, endpoints)

    def _start_last(self, table: RoutingTable, endpoints: Endpoints) -> None:
        try:
            self._start(table, endpoints)
            self._process.end_if_alone()
        except HaproxyError as error:
            log.warning("haproxy stops without a successor for kept connections", error=str(error))
        self._process.stop()

    async def stop(self) -> None:
        """Let HAProxy finish its connections and end."""
        await run_to_completion(self._process.stop)

    async def _apply(self, commands: Sequence[str]) -> bool:
        if self._api is None:
            return False
        try:
            problem = failure(commands, await self._api.call(commands)) if self._api.is_open else "it has ended"
        except OSError as error:
            problem = str(error) or type(error).__name__
        if problem:
            log.warning("haproxy is reloaded", reason=problem)
        return not problem

    async def _reload(self, table: RoutingTable, endpoints: Endpoints) -> None:
        self._state, started = None, time.monotonic()
        if not table.frontends:
            return
        self._state = await run_to_completion(self._start, table, endpoints)
        await self.close()
        self._api = await RuntimeApi.connect(self._settings.directory / SOCKET, await asyncio.to_thread(self._process.running))
        self.reloads += 1
        if namespaces := ", ".join(sorted(self._state.user_lists.refused)):
            log.warning("password files exceed the budget", namespaces=namespaces)
            advice = "use fewer users, a lower bcrypt cost, or auth-url"
            problems.report("gateway", f"password files are too costly and their paths get 503 ({advice}) in: {namespaces}", "passwords")
        log.info("haproxy started", frontends=len(table.frontends), seconds=round(time.monotonic() - started, 3))

    def _start(self, table: RoutingTable, endpoints: Endpoints) -> State:
        state = State(table, endpoints)
        ports = [port for frontend in table.frontends.values() if not is_udp(frontend) for port in node_ports(frontend)]
        self._settings = replace(self._settings, taken_ports=taken_ports(self._settings.addresses, ports))
        with self._access_log.opened() if self._access_log else nullcontext(subprocess.DEVNULL) as descriptor:
            self._process.start(state.files(self._settings), descriptor)
        return state

    async def _is_stopping(self) -> bool:
        """After another program's SIGUSR1 HAProxy no longer listens but keeps this connection."""
        return self._api is not None and "\nStopping: 1" in (await self._api.call(["show info"]))[0]

    async def _tidy(self, slots: Slots) -> bool:
        """Do what is due once a second; return whether the process can stay."""
        if time.monotonic() - self._tidied < TIDY_SECONDS:
            return True
        self._tidied = time.monotonic()
        if taken_ports(self._settings.addresses, self.taken_ports) != self.taken_ports:
            return False
        if await self._is_stopping() or not await self._apply(slots.free_unused()):
            return False
        await self._delete_servers(slots.leaving())
        if self._access_log is not None:
            await asyncio.to_thread(self._access_log.rotate)
        return True

    async def _delete_servers(self, leaving: Sequence[tuple[Slot, str]]) -> None:
        """HAProxy refuses that while they have connections."""
        if leaving and self._api is not None:
            answers = await self._api.call([f"del server {slot.name}/{name}" for slot, name in leaving])
            for (slot, name), answer in zip(leaving, answers, strict=True):
                if DONE.match(answer):
                    slot.leaving.discard(name)


def taken_ports(addresses: Sequence[str], ports: Iterable[int]) -> frozenset[int]:
    """Return the TCP ports that another program holds on one of the addresses.

    An HAProxy that can't bind one pauses all listeners of its predecessor, and then fails.
    Source: HAProxy 2.6's management.txt, section 4; socket(7), SO_REUSEPORT.
    """
    return frozenset(port for port in ports if not all(_can_bind(address, port) for address in addresses))


def _can_bind(address: str, port: int) -> bool:
    """With HAProxy's options, so its own listeners don't count. The probe never listens, so it takes none of their connections."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        try:
            probe.bind((address, port))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False
    return True

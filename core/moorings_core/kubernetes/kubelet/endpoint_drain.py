"""Endpoint drain: holds back the stop signal of a pod until Services' proxies and gateways send it nothing new.

First the EndpointSlices have to say that the pod is not ready, then its network namespace has to be quiet. No proxy is asked: one that
is late shows by its traffic, whoever made it and however many nodes there are. Nothing is stored, so a new agent just waits again.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

from moorings_core.base.log import get_logger
from moorings_core.base.tasks import in_background
from moorings_core.client.resources import ENDPOINT_SLICES
from moorings_core.kernel import inbound_traffic
from moorings_core.ports.client import Client
from moorings_core.ports.dns import SERVICE_NAME
from moorings_core.ports.errors import ApiError, Expired, Gone
from moorings_core.ports.objects import Object, name_of, namespace_of
from moorings_core.ports.runtime import Runtime, RuntimeFailure

from .endpoint_drain_plan import Port, idle_seconds, readiness, served_ports

log = get_logger(__name__)
QUIET_SECONDS = 0.25
"""Several times what a proxy needs from an EndpointSlice's change to the kernel"""
POLL_SECONDS = 0.05
RETRY_SECONDS = 0.2


@dataclass(frozen=True, slots=True)
class EndpointDrain:
    """The drain of one pod. services returns those of its namespace as they are now.

    version: the resourceVersion of the pod's deletion, which saves reading the slices that don't change; "" where it is not known.
    """

    client: Client
    runtime: Runtime
    services: Callable[[], Iterable[Object]]
    pod: Object
    sandbox: str
    version: str = ""

    async def wait(self, limit: float) -> None:
        """Return when nothing new is sent to the pod, at the latest after `limit` seconds."""
        started, outcome = time.monotonic(), "timeout"
        ports = {port for found in served_ports(self.pod, self.services()).values() for port in found}
        try:
            async with asyncio.timeout(limit):
                await self._withdrawn()
                await self._quiet(ports, max(QUIET_SECONDS, time.monotonic() - started))  # what was slow to get here is so elsewhere
                outcome = "quiet"
        except TimeoutError:
            pass
        except Exception:  # it would happen again at each attempt, and the pod would never end
            log.exception("endpoint drain failed", **self._names)
            return
        log.info("endpoint drain ended", **self._names, outcome=outcome, seconds=round(time.monotonic() - started, 3))

    @property
    def _names(self) -> dict[str, str]:
        return {"pod": name_of(self.pod), "namespace": namespace_of(self.pod)}

    async def _withdrawn(self) -> None:
        """Wait until no Service has the pod as ready. One that is deleted meanwhile, as with its namespace, is not waited for."""
        pending = set(served_ports(self.pod, self.services()))
        async with in_background(self._watch(pending)) as watching:
            while not watching.done() and pending & served_ports(self.pod, self.services()).keys():
                await asyncio.wait((watching,), timeout=RETRY_SECONDS)
            if watching.done():
                watching.result()

    async def _watch(self, pending: set[str]) -> None:
        """Take each Service out of `pending` once its slices say so."""
        version = self.version
        while pending:
            try:
                await self._follow(pending, version)
            except (Expired, Gone):
                version = ""
            except (ApiError, OSError, TimeoutError) as error:
                log.debug("watching EndpointSlices failed, retrying", **self._names, error=str(error))
            await asyncio.sleep(RETRY_SECONDS if pending else 0)

    async def _follow(self, pending: set[str], version: str) -> None:
        metadata, labels = self.pod["metadata"], f"{SERVICE_NAME} in ({','.join(sorted(pending))})"
        if not version:
            found = await self.client.list(ENDPOINT_SLICES, metadata["namespace"], labels=labels)
            pending &= {_service_of(piece) for piece in found.items if readiness(piece, metadata["uid"])}
            version = found.version
        if not pending:
            return
        async for event in self.client.watch(ENDPOINT_SLICES, metadata["namespace"], since=version, labels=labels):
            ready = readiness(event.object, metadata["uid"])
            if ready is False or (ready and event.type == "DELETED"):
                pending.discard(_service_of(event.object))
            if not pending:
                return

    async def _quiet(self, ports: Collection[Port], seconds: float) -> None:
        """Wait for so many seconds without traffic; where that can't be seen, until cancelled."""
        try:
            if pid := await self.runtime.sandbox_pid(self.sandbox):
                return await quiet(pid, ports, seconds)
        except (RuntimeFailure, OSError) as error:
            log.warning("reading a pod's traffic failed", **self._names, error=str(error))
        await asyncio.Future()


def _service_of(piece: Object) -> str:
    return str(piece["metadata"]["labels"][SERVICE_NAME])


async def quiet(pid: int, ports: Collection[Port], seconds: float) -> None:
    """Wait until the network namespace of a process has had no new connection, datagram or request for a time. Raises OSError."""
    datagrams, streams = any(protocol == "UDP" for protocol, _ in ports), {number for protocol, number in ports if protocol == "TCP"}
    seen, last = -1, 0.0
    while True:
        now = time.monotonic()
        if (count := await asyncio.to_thread(inbound_traffic.arrivals, pid, datagrams=datagrams)) != seen:
            seen, last = count, time.monotonic()
        elif now - last >= seconds:  # listing connections costs more than reading a counter
            idle = await asyncio.to_thread(lambda: idle_seconds(inbound_traffic.connections(pid, streams)))
            if idle >= seconds:
                return
            last = time.monotonic() - idle
        await asyncio.sleep(POLL_SECONDS)

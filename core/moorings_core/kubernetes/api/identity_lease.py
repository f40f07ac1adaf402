"""API server identity: a Lease in kube-system that each server renews, with its address and its status.

Source: KEP-1965, the labels and names of kube-apiserver.
"""

import asyncio
import hashlib
import json
import socket
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Any

from moorings_core.base import release
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.values.lenient import json_object
from moorings_core.client.resources import API_SERVER_LEASES, LEASES
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound, reason_of
from moorings_core.ports.objects import Object, annotation_of, resource_version_of

log = get_logger(__name__)
NAMESPACE = "kube-system"
LABELS = {"apiserver.kubernetes.io/identity": "kube-apiserver", "kubernetes.io/hostname": ""}
DURATION = 3600
ADDRESS = "moorings.dev/address"
STATUS = "moorings.dev/server-status"
DEAD_AFTER = 40.0
"""Age in seconds at which a Lease counts as that of a dead server, for callers that read it once and do not watch it"""
UNREPORTED = {"version": "", "period": 10.0, "formats": {}, "caRotation": 0}
"""The values of a status that a Lease lacks"""


def identity_of(data: Path, address: str = "") -> str:
    """Return the name of a server: the same after every restart. A stored Lease may still have the name without an address.

    Cloned machines have the same host name and files, so only the address tells them apart.
    """
    text = f"{socket.gethostname()} {data.resolve()}" + (f" {address}" if address else "")
    return f"apiserver-{hashlib.sha256(text.encode()).hexdigest()[:26]}"


def candidate_of(identity: str) -> str:
    """Return a server's name in elections.

    The boot ID separates clones that advertise one shared address. Unlike a random ID, it lets a restarted leader resume at once.
    """
    return f"{identity}_{Path('/proc/sys/kernel/random/boot_id').read_text().strip()}"


class IdentityLease:
    """The Lease of the server at an address."""

    def __init__(self, client: Client, name: str, address: str) -> None:
        self._client, self.name, self.address = client, name, address
        self._status: dict[str, Any] = {"version": release.VERSION, "formats": release.CLUSTER_FORMATS, "startTime": time.time()}
        self._changed = asyncio.Event()

    def report(self, **status: Any) -> None:
        """Add to the status, which is written at once."""
        self._status |= status
        self._changed.set()

    @property
    def reference(self) -> Object:
        """The Lease as the subject of Events."""
        return {"apiVersion": LEASES.api_version, "kind": LEASES.kind, "metadata": {"name": self.name, "namespace": NAMESPACE}}

    async def report_problems(self, messages: Mapping[str, str]) -> Object:
        """Put the problems of components into the status; a `problem_reports.Writer`."""
        if messages != self._status.get("problems", {}):
            self.report(problems=dict(messages))
        return self.reference

    async def delete_former(self, name: str) -> None:
        """Delete the Lease that this server has left under another name, unless a clone at another address holds it."""
        with suppress(ApiError):
            lease = await self._client.get(LEASES, name, NAMESPACE)
            if address_of(lease) == self.address:
                await self._client.delete(LEASES, name, NAMESPACE, version=resource_version_of(lease))

    async def wait(self, seconds: float) -> None:
        """Wait until the next renewal is due."""
        await is_set_within(self._changed, seconds)

    async def renew(self, period: float) -> None:
        """Renew or create it. period: seconds until the next time. Raises ApiError."""
        self._changed.clear()
        now = timestamps.micro_stamp(time.time())
        # Servers of 0.5.0 ignore a status whose renewTime is not that of the Lease.
        marks = {ADDRESS: self.address, STATUS: json.dumps(self._status | {"period": period, "renewTime": now})}
        try:
            await self._client.patch(LEASES, self.name, NAMESPACE, {"metadata": {"annotations": marks}, "spec": {"renewTime": now}})
        except NotFound:
            labels = {**LABELS, "kubernetes.io/hostname": socket.gethostname()}
            metadata: Object = {"name": self.name, "namespace": NAMESPACE, "labels": labels, "annotations": marks}
            spec = {"holderIdentity": self.name, "leaseDurationSeconds": DURATION, "renewTime": now}
            await self._client.create(LEASES, {"apiVersion": LEASES.api_version, "kind": LEASES.kind, "metadata": metadata, "spec": spec})

    async def delete(self) -> None:
        """Delete it, if that can be done within a second."""
        try:
            async with asyncio.timeout(1):
                await self._client.delete(LEASES, self.name, NAMESPACE)
        except (ApiError, TimeoutError) as error:
            log.info("deleting the identity lease failed", lease=self.name, error=reason_of(error))


def address_of(lease: Object) -> str:
    """Return the address of a Lease's server, "" where it is not one of moorings."""
    return annotation_of(lease, ADDRESS)


def status_of(lease: Object) -> dict[str, Any]:
    """Return a server's status."""
    return UNREPORTED | json_object(annotation_of(lease, STATUS))


def is_live(lease: Object, now: float) -> bool:
    """Whether a server has renewed its Lease lately. Pure."""
    renewed = datetime.fromisoformat(lease.get("spec", {}).get("renewTime", "1970-01-01T00:00:00Z"))
    return bool(address_of(lease)) and now - renewed.timestamp() < DEAD_AFTER


async def list_live_leases(client: Client) -> list[Object]:
    """Return the Leases of the servers that run. Raises ApiError."""
    return [lease for lease in (await client.list(LEASES, NAMESPACE, labels=API_SERVER_LEASES)).items if is_live(lease, time.time())]


def live_servers(leases: Sequence[Object], now: float) -> list[str]:
    """Return the addresses of the servers with a recent lease, sorted. Pure."""
    return sorted({address_of(lease) for lease in leases if is_live(lease, now)})

"""Garbage collection of the Leases that say which node answers for a Service: nodes write them and may not delete them."""

import asyncio
from collections.abc import Callable, Collection, Iterable

from moorings_core.base.log import get_logger
from moorings_core.client.lookup import find
from moorings_core.client.resources import LEASES, SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.objects import Object, name_of, uid_of

from .allocate import wants_address

log = get_logger(__name__)
NAMESPACE = "kube-system"
PREFIX = "metal-"
SERVICE = "moorings.dev/service"
"""Annotation that names the Service of a Lease"""
# DELAY: seconds in which a node that has not seen the end of a Service yet may write its Lease
DELAY = 3.0
RETRY = 30.0


def lease_name(service: Object) -> str:
    """Return the name of the Lease for a Service's address."""
    return f"{PREFIX}{uid_of(service)}"


def orphans(leases: Iterable[Object], services: Collection[str]) -> list[str]:
    """Return the names of Leases whose Services are gone or ask for no address; services: the names of the Leases that are in use."""
    names = (name_of(lease) for lease in leases if _is_record(lease))
    return [name for name in names if name not in services]


def _is_record(lease: Object) -> bool:
    """Other programs have Leases such as metal-operator in the same namespace."""
    metadata = lease["metadata"]
    return bool(metadata["name"].startswith(PREFIX)) and SERVICE in (metadata.get("annotations") or {})


class LeaseCleaner:
    """Deletes what is left over at its start, and then the Leases of Services that go."""

    def __init__(self, client: Client, in_use: Callable[[], Collection[str]]) -> None:
        self._client, self._in_use = client, in_use
        self._gone: dict[str, None] = {}
        self._woken = asyncio.Event()

    def service_gone(self, name: str) -> None:
        """Note the Lease of a Service that has no address any more."""
        self._gone[name] = None
        self._woken.set()

    async def run(self) -> None:
        """Serve until cancelled."""
        await self._sweep()
        while True:
            await self._woken.wait()
            await asyncio.sleep(DELAY)
            self._woken.clear()
            gone, self._gone = self._gone, {}
            await self._delete(gone)

    async def _sweep(self) -> None:
        while True:
            try:
                found = await self._client.list(LEASES, NAMESPACE)
                break
            except (ApiError, OSError, TimeoutError) as error:
                log.warning("listing Leases failed, retrying", error=str(error) or type(error).__name__, retry=RETRY)
                await asyncio.sleep(RETRY)
        await self._delete(orphans(found.items, self._in_use()))

    async def _delete(self, names: Iterable[str]) -> None:
        for name in names:
            try:
                lease = await self._client.get(LEASES, name, NAMESPACE)
                if _is_record(lease) and not await self._is_in_use(lease):
                    await self._client.delete(LEASES, name, NAMESPACE, uid=uid_of(lease))
            except (Conflict, NotFound):
                continue
            except (ApiError, OSError, TimeoutError) as error:
                log.warning("deleting a Lease failed, retrying", lease=name, error=str(error) or type(error).__name__, retry=RETRY)
                asyncio.get_running_loop().call_later(RETRY, self.service_gone, name)

    async def _is_in_use(self, lease: Object) -> bool:
        """The Service may have become a load balancer again during the delay."""
        namespace, _, name = lease["metadata"]["annotations"][SERVICE].partition("/")
        service = await find(self._client, SERVICES, name, namespace)
        return service is not None and wants_address(service) and lease_name(service) == name_of(lease)

"""Prepares a claim for its first pod on the node, and unprepares it after its last.

A pod is in the checkpoint before a driver is called, and leaves it after the driver has answered: whatever a crash interrupts is
unprepared later. Drivers have to be idempotent. Source: upstream's pkg/kubelet/cm/dra/manager.go.
"""

import asyncio
from collections.abc import AsyncIterator, Collection, Iterable, Iterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from pathlib import Path
from weakref import WeakValueDictionary

from moorings_core.base.component_helpers import pod_claims
from moorings_core.base.protos import dra_pb2 as dra
from moorings_core.client.resources import RESOURCE_CLAIMS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, uid_of

from . import checkpoint
from .checkpoint import ClaimState, Device
from .drivers import Drivers
from .plugin import DraError


class Claims:
    """The claims that pods of this node hold. Methods that wait raise MooringsError and OSError."""

    def __init__(self, client: Client, drivers: Drivers, directory: Path) -> None:
        self._client, self._drivers, self._directory = client, drivers, directory
        self._states: dict[Key, ClaimState] = {}
        self._prepared: set[str] = set()
        """The uids of those that this process has had prepared: what the checkpoint says may be from before a reboot"""
        self._locks: WeakValueDictionary[Key, asyncio.Lock] = WeakValueDictionary()
        self._loading, self.is_loaded = asyncio.Lock(), False

    def __iter__(self) -> Iterator[ClaimState]:
        return iter(self._states.values())

    async def load(self) -> None:
        """Read the checkpoint, once."""
        async with self._loading:
            if not self.is_loaded:
                self._states = {_key(claim): claim for claim in await asyncio.to_thread(checkpoint.read, self._directory)}
                self.is_loaded = True

    def pods(self) -> Collection[str]:
        """Return the uids of the pods that hold claims."""
        return {uid for claim in self for uid in claim.pods}

    def held_by(self, uid: str) -> dict[str, ClaimState]:
        """Return the claims of a pod by name."""
        return {claim.name: claim for claim in self if uid in claim.pods}

    async def prepare(self, pod: Object) -> None:
        """Have all claims of a pod prepared."""
        if waiting := [entry for entry, name in pod_claims.claim_names(pod).items() if name is None]:
            raise DraError(f"the ResourceClaim for {waiting[0]} is not created yet")
        wanted = [await self._fetch(pod, name, owned=owned) for name, owned in pod_claims.used_claims(pod).items()]
        async with self._locked(wanted):
            claims = [self._joined(claim, uid_of(pod)) for claim in wanted]
            unprepared = [claim for claim in claims if claim.uid not in self._prepared]
            for driver in _by_driver(unprepared):
                self._drivers.get(driver)  # a pod that holds a claim can't be deleted without its driver
            for claim in claims:
                await self._store(claim)
            await self._prepare(unprepared)

    async def unprepare(self, uid: str) -> None:
        """Release the claims of a pod."""
        async with self._locked(self.held_by(uid).values()):
            claims = self.held_by(uid).values()
            last = [claim for claim in claims if claim.pods == (uid,)]
            self._prepared -= {claim.uid for claim in last}
            for driver, batch in _by_driver(last).items():
                await self._drivers.get(driver).unprepare(batch)
            for claim in claims:
                await self._store(replace(claim, pods=tuple(pod for pod in claim.pods if pod != uid)))

    async def _fetch(self, pod: Object, name: str, *, owned: bool) -> ClaimState:
        metadata = pod["metadata"]
        try:
            claim = await self._client.get(RESOURCE_CLAIMS, name, metadata["namespace"])
        except ApiError as error:
            raise DraError(f"fetch ResourceClaim {name}: {error}") from error
        if owned and not pod_claims.is_owner(pod, claim):
            raise DraError(f"ResourceClaim {name} was not created for pod {metadata['name']} (pod is not owner)")
        if not pod_claims.is_allocated(claim):
            raise DraError(f"ResourceClaim {name} is not allocated; the scheduler does that, but not for pods created with a nodeName")
        if not pod_claims.is_reserved_for(pod, claim):
            raise DraError(f"pod {metadata['name']} is not allowed to use ResourceClaim {name}: it is not reserved for the pod")
        drivers = sorted({result["driver"] for result in pod_claims.allocated_devices(claim)})
        return ClaimState(uid_of(claim), metadata["namespace"], name, tuple(drivers))

    def _joined(self, claim: ClaimState, pod: str) -> ClaimState:
        known = self._states.get(_key(claim), claim)
        if known.uid != claim.uid:
            old = f"old ResourceClaim with same name {claim.name} and different UID {known.uid}"
            raise DraError(f"{old} still exists (previous pod force-deleted?!)")  # upstream's words, which its e2e specs wait for
        return known if pod in known.pods else replace(known, pods=(*known.pods, pod))

    async def _prepare(self, claims: Sequence[ClaimState]) -> None:
        devices: dict[str, list[Device]] = {claim.uid: [] for claim in claims}
        for driver, batch in _by_driver(claims).items():
            results = await self._drivers.get(driver).prepare(batch)
            for each in batch:
                devices[each.uid] += (_device(driver, device) for device in results[each.uid].devices)
        for claim in claims:
            await self._store(replace(claim, devices=tuple(devices[claim.uid])))
            self._prepared.add(claim.uid)

    async def _store(self, claim: ClaimState) -> None:
        if not claim.pods:
            await asyncio.to_thread(checkpoint.remove, self._directory, claim)
            del self._states[_key(claim)]
        elif claim != self._states.get(_key(claim)):
            await asyncio.to_thread(checkpoint.write, self._directory, claim)
            self._states[_key(claim)] = claim

    @asynccontextmanager
    async def _locked(self, claims: Iterable[ClaimState]) -> AsyncIterator[None]:
        """Lock claims in one order: two pods may share several."""
        async with AsyncExitStack() as held:
            for key in sorted(map(_key, claims)):
                await held.enter_async_context(self._locks.setdefault(key, asyncio.Lock()))
            yield


def _key(claim: ClaimState) -> Key:
    return Key(claim.namespace, claim.name)


def _device(driver: str, device: dra.Device) -> Device:
    return Device(driver, device.pool_name, device.device_name, tuple(device.request_names), tuple(device.cdi_device_ids))


def _by_driver(claims: Iterable[ClaimState]) -> dict[str, list[dra.Claim]]:
    batches: dict[str, list[dra.Claim]] = {}
    for claim in claims:
        for driver in claim.drivers:
            batches.setdefault(driver, []).append(dra.Claim(namespace=claim.namespace, uid=claim.uid, name=claim.name))
    return batches

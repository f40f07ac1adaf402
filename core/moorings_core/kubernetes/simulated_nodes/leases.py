"""Renews the leases of simulated nodes, evenly over their period, in batches. Source: KEP-589 (node leases)."""

import asyncio
import math
import time
from collections import deque
from collections.abc import Sequence

from moorings_core.base.log import get_logger
from moorings_core.client.resources import LEASES
from moorings_core.ports.client import Client, Create, Update, Write
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, NotFound
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.timestamps import micro_stamp

log = get_logger(__name__)
NAMESPACE = "kube-node-lease"
TICK_SECONDS = 0.1
BATCH = 500
PAGE = 500
CALM_RATE = 100
USUAL_PERIOD = 10.0
RENEWALS_A_DURATION = 4


def period_of(config: ClusterConfig) -> float:
    """Return the seconds between renewals: the profile's, and more where they would be over 100 a second, up to the kubelet's 10."""
    nodes = sum(group.count for group in config.lab.simulated)
    return config.lab.simulation.lease_renew or max(config.timing.lease_renew, min(nodes / CALM_RATE, USUAL_PERIOD))


class Leases:
    """The nodes take turns. A renewal is one update of the Lease as it was last written, as the kubelet's is."""

    def __init__(self, client: Client, period: float) -> None:
        self._client, self._period, self._duration = client, period, math.ceil(period * RENEWALS_A_DURATION)
        self._uids: dict[str, str] = {}
        self._turns: deque[str] = deque()
        self._in_turn: set[str] = set()
        self._written: dict[str, Object] = {}

    def keep(self, name: str, uid: str) -> None:
        """Renew a node's lease from now on; its turn is the next."""
        self._uids[name] = uid
        if name not in self._in_turn:
            self._in_turn.add(name)
            self._turns.appendleft(name)

    def drop(self, name: str) -> None:
        """Let a node's lease expire."""
        self._uids.pop(name, None)

    async def run(self) -> None:
        """Work until cancelled. Raises ApiError where the leases that exist can't be listed."""
        await self._read()
        owed, last = 0.0, time.monotonic()
        while True:
            await asyncio.sleep(0 if owed >= BATCH else TICK_SECONDS)
            now = time.monotonic()
            owed, last = min(owed + len(self._turns) * (now - last) / self._period, len(self._turns)), now
            count = min(int(owed), BATCH)
            owed -= count
            await self._renew(self._next(count))

    async def _read(self) -> None:
        rest = ""
        while True:
            page = await self._client.list(LEASES, NAMESPACE, limit=PAGE, continue_=rest)
            self._written |= {name_of(lease): lease for lease in page.items}
            if not (rest := page.continue_):
                return
            await asyncio.sleep(0)

    def _next(self, count: int) -> list[str]:
        names = [self._turns.popleft() for _ in range(count)]
        kept = [name for name in names if name in self._uids]
        self._turns.extend(kept)
        self._in_turn.difference_update(name for name in names if name not in self._uids)
        return kept

    async def _renew(self, names: Sequence[str]) -> None:
        if not names:
            return
        now, failed = micro_stamp(time.time()), []
        for name, result in zip(names, await self._client.commit([self._write(name, now) for name in names]), strict=True):
            if not isinstance(result, ApiError):
                self._written[name] = result
            elif isinstance(result, NotFound | Conflict | AlreadyExists):
                await self._read_again(name)
            else:
                failed.append(result)
        if failed:
            log.warning("renewing leases of simulated nodes failed", leases=len(failed), error=str(failed[0]))

    async def _read_again(self, name: str) -> None:
        try:
            self._written[name] = await self._client.get(LEASES, name, NAMESPACE)
        except ApiError:
            self._written.pop(name, None)

    def _write(self, name: str, now: str) -> Write:
        spec = {"holderIdentity": name, "leaseDurationSeconds": self._duration, "renewTime": now}
        owners = [{"apiVersion": "v1", "kind": "Node", "name": name, "uid": self._uids[name]}]
        lease = self._written.get(name)
        if lease is None:
            metadata = {"name": name, "namespace": NAMESPACE, "ownerReferences": owners}
            return Create(LEASES, {"apiVersion": LEASES.api_version, "kind": "Lease", "metadata": metadata, "spec": spec})
        metadata = lease["metadata"]
        if metadata.get("ownerReferences") != owners:
            metadata = {**metadata, "ownerReferences": owners}
        return Update(LEASES, {**lease, "metadata": metadata, "spec": spec})

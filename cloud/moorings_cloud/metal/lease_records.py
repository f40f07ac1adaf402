"""Which node answers for a Service, written down as a Lease in kube-system for people and programs to read.

It is a record: nodes agree by heartbeats, and nobody renews it.

Two nodes can take an address at once, and the loser may write last. Only the loser is sure to learn of that, and it may not write another
node's name: so it releases the Lease, and a holder takes it. A holder does not correct a Lease that names another node, because during a
partition, or with several links, both are holders and would never stop.

Source: coordination.k8s.io/v1 Lease.
"""

import time
from collections.abc import Callable
from contextlib import suppress

from moorings_core.base.log import get_logger
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import LEASES
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, Conflict, NotFound
from moorings_core.ports.objects import Key, Object, annotations_of, name_of, spec_of

from .lease_cleaner import NAMESPACE, PREFIX, SERVICE, lease_name

log = get_logger(__name__)
RECORD_SECONDS = 10 * 365 * 86400
"""leaseDurationSeconds of a record: it holds until another node writes it"""
AT_ONCE = 4


class LeaseRecords:
    """Writes the Leases of the Services that this node answers for."""

    def __init__(
        self,
        client: Client,
        node: str,
        held: Callable[[Key], Object | None],
        claimed: Callable[[Key], Object | None] = lambda service: None,
    ) -> None:
        """held: returns a Service if this node answers for it.

        claimed: returns a Service if another node's heartbeats say that it answers for it.
        """
        self._claimed = claimed
        self._client, self._node, self._held = client, node, held
        self.leases = Informer(client, LEASES, NAMESPACE)
        self._worker = KeyedWorker[Key]("load balancer leases", self._write, at_once=AT_ONCE)
        self.leases.on_change(self._changed)

    async def run(self) -> None:
        """Serve until cancelled. The informer `leases` is run by the caller."""
        await self._worker.run()

    def took(self, service: Key) -> None:
        """Write down that this node answers for a Service."""
        self._worker.add(service)

    def left(self, service: Key) -> None:
        """Release a Service's Lease if it names this node, and only others answer for the Service."""
        if self._held(service) is None:
            self._worker.add(service)

    def holder(self, service: Object) -> str:
        """Return the node that a Service's Lease names, "" without one."""
        return str(spec_of(self.leases.get(lease_name(service), NAMESPACE) or {}).get("holderIdentity") or "")

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is None or not name_of(new).startswith(PREFIX):
            return
        holder = spec_of(new).get("holderIdentity")
        if holder == self._node:
            self.left(_service_of(new))
        elif not holder:
            self._worker.add(_service_of(new))

    async def _write(self, key: Key) -> None:
        """Raises ApiError."""
        if service := self._held(key):
            await self._take(key, service)
        elif service := self._claimed(key):
            await self._release(service)

    async def _release(self, service: Object) -> None:
        known = self.leases.get(lease_name(service), NAMESPACE)
        if known is not None and self.holder(service) == self._node:
            with suppress(Conflict, NotFound):  # the watch brings the newer Lease, and with it another look
                await self._client.update(LEASES, {**known, "spec": {**known["spec"], "holderIdentity": ""}})

    async def _take(self, key: Key, service: Object) -> None:
        name = lease_name(service)
        known = self.leases.get(name, NAMESPACE)
        if known is not None and spec_of(known).get("holderIdentity") == self._node:
            return
        spec = record(self._node, known)
        try:
            if known is None:
                await self._client.create(LEASES, new_lease(name, key, spec))
            else:
                await self._client.update(LEASES, {**known, "spec": spec})
        except (AlreadyExists, Conflict):
            log.debug("Lease was written by another node", service=key)
            self._worker.add(key)


def _service_of(lease: Object) -> Key:
    namespace, _, name = annotations_of(lease).get(SERVICE, "").partition("/")
    return Key(namespace, name)


def new_lease(name: str, service: Key, spec: Object) -> Object:
    """Return the first Lease for a Service; an annotation names the Service."""
    metadata = {"name": name, "namespace": NAMESPACE, "annotations": {SERVICE: str(service)}}
    return {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec}


def record(node: str, previous: Object | None) -> Object:
    """Return the spec that says: this node answers now. A change of node is counted."""
    now = timestamps.micro_stamp(time.time())
    transitions = int(spec_of(previous or {}).get("leaseTransitions") or 0) + (1 if previous else 0)
    return {
        "holderIdentity": node,
        "leaseDurationSeconds": RECORD_SECONDS,
        "acquireTime": now,
        "renewTime": now,
        "leaseTransitions": transitions,
    }

"""Status manager: writes the latest pod statuses to the API, concurrently with the work on pods, and retries until stored.

Only the agent's own conditions are sent, merged by type: what schedulers and readiness gates write stays theirs.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import PODS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, name_of, namespace_of, status_of, uid_of

from .pod_conditions import is_own

Latest = Callable[[str], Object | None]
"""latest(uid) -> the pod as last seen in the API, or None"""
IsReady = Callable[[], Awaitable[bool]]
"""is_ready() -> whether the API has this node as ready. Raises ApiError."""
AT_ONCE = 16
RESTORE_SECONDS = 2.0


@dataclass(frozen=True, slots=True)
class _Written:
    """A status that the API has, as it was wanted and as the API keeps it since a revision."""

    status: Object
    kept: Object
    revision: int


class StatusManager:
    """The statuses of this node's pods on their way to the API."""

    def __init__(self, client: Client, latest: Latest, is_ready: IsReady) -> None:
        self._client, self._latest, self._is_ready = client, latest, is_ready
        self._wanted: dict[str, Object] = {}
        self._written: dict[str, _Written] = {}
        self._locks: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._work: KeyedWorker[str] = KeyedWorker("pod status", self._write, at_once=AT_ONCE)
        self._overwritten: set[str] = set()
        self._restoring: KeyedWorker[str] = KeyedWorker("restored pod status", self._restore, at_once=1)

    async def run(self) -> None:
        """Write until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._work.run())
            tasks.create_task(self._restoring.run())

    def base(self, pod: Object) -> Object:
        """Return a pod with the status to go on from: the one last wanted, with everybody else's conditions of now."""
        latest = self._latest(uid_of(pod)) or pod
        status = status_of(latest)
        wanted = self._wanted.get(uid_of(pod))
        if wanted is None:
            return {**pod, "status": status}
        if status.get("phase") in ("Succeeded", "Failed"):
            wanted = {**wanted, **{k: status[k] for k in ("phase", "reason", "message") if k in status}}
        foreign = [c for c in status.get("conditions", ()) if not is_own(c)]
        return {**pod, "status": {**wanted, "conditions": [*_own(wanted), *foreign]}}

    def want(self, pod: Object, status: Object) -> None:
        """Have a status written soon, if it is not the one that is there."""
        uid, latest = uid_of(pod), self._latest(uid_of(pod)) or pod
        self._wanted[uid] = status
        written = self._written.get(uid)
        if not _says(written.status if written else status_of(latest), status):
            self._work.add(uid)
        elif written is None:
            self._written[uid] = _Written(status, latest["status"], _revision(latest))

    def restore(self, pod: Object) -> None:
        """Write a status again that another client has changed, once the node is ready.

        The node lifecycle controller calls all pods unready of a node that is not, as long as it is not: both would write in turn.
        While a status is being written, its change may be seen before its answer: `_write` looks again.
        Source: upstream's pkg/kubelet/status/status_manager.go, needsReconcile.
        """
        uid = uid_of(pod)
        if self._is_overwritten(pod) and not self._locks[uid].locked():
            self._overwritten.add(uid)
            self._restoring.add("")

    async def flush(self, pod: Object) -> None:
        """Write what is wanted of a pod now. Raises ApiError."""
        await self._write(uid_of(pod), pod)

    def forget(self, uid: str) -> None:
        """Drop what is kept of a pod that is gone."""
        for kept in (self._wanted, self._written, self._locks):
            kept.pop(uid, None)

    async def _write(self, uid: str, pod: Object | None = None) -> None:
        pod = pod or self._latest(uid)
        if pod is None or uid not in self._wanted:
            return
        async with self._locks[uid]:
            status, written = self._wanted.get(uid), self._written.get(uid)
            if status is None or (written and status == written.status and not self._is_overwritten(self._latest(uid) or pod)):
                return
            name, namespace = name_of(pod), namespace_of(pod)
            patch = {"metadata": {"uid": uid}, "status": _as_patch(status, status_of(self._latest(uid) or pod))}
            try:
                kept = await self._client.patch(PODS, name, namespace, patch, type="strategic", subresource="status")
            except NotFound:
                return
            except Conflict:
                if (latest := self._latest(uid)) is None or uid_of(latest) != uid:
                    return  # another pod has the name by now
                raise
            self._written[uid] = _Written(status, status_of(kept), _revision(kept))
        self.restore(self._latest(uid) or pod)

    async def _restore(self, _: str) -> float | None:
        if not await self._is_ready():
            return RESTORE_SECONDS
        while self._overwritten:
            self._work.add(self._overwritten.pop())
        return None

    def _is_overwritten(self, pod: Object) -> bool:
        """Whether the API has another status than it kept at the last write. A final phase stays, whichever client wrote it."""
        written, status = self._written.get(uid_of(pod)), status_of(pod)
        if written is None or _revision(pod) <= written.revision or status.get("phase") in ("Succeeded", "Failed"):
            return False
        return not _says(status, {k: written.kept.get(k) for k in written.status} | {"conditions": _own(written.kept)})


def _says(known: Object, status: Object) -> bool:
    """Whether a status has all that another one has of what the agent writes."""
    return all(known.get(k) == v for k, v in status.items() if k != "conditions") and _own(known) == _own(status)


def _revision(pod: Object) -> int:
    return int(pod["metadata"].get("resourceVersion") or 0)


def _own(status: Object) -> list[Object]:
    return [c for c in status.get("conditions", ()) if is_own(c)]


def _as_patch(status: Object, known: Object) -> Object:
    """Addresses would merge by their value, amounts by their name: they replace.

    A condition merges with the one before: what it says no more is null. One that is there and not wanted any more is deleted.
    """
    own = _own(status)
    over = [{"type": c["type"], "$patch": "delete"} for c in _own(known) if c["type"] not in {o["type"] for o in own}]
    lists: Object = {field: [*status[field], {"$patch": "replace"}] for field in ("podIPs", "hostIPs") if field in status}
    lists |= {field: {**status[field], "$patch": "replace"} for field in ("resources", "allocatedResources") if field in status}
    return {**status, **lists, "conditions": [*({"reason": None, "message": None, **c} for c in own), *over]}

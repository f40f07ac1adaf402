"""ComponentStatuses: the health of store, scheduler and controllers, computed when they are read.

Source: kubernetes pkg/registry/core/componentstatus; upstream asks each component's /healthz, which here are parts of this process or
of another one that holds their Lease.
"""

import time
from collections.abc import Callable, Sequence

from moorings_core.base.scheme.printer_column import parse_time
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, spec_of

STORE = "etcd-0"
LEASES = {"scheduler": "kube-scheduler", "controller-manager": "kube-controller-manager"}
"""The components by upstream's names, and the Leases under which they work where several processes could"""
PARTS = {"scheduler": "scheduler", "controllers": "controller-manager"}
"""Their names among the components of this server"""


class ComponentStatuses:
    """The health of a cluster's components."""

    def __init__(self, cache: WatchCache, store: Callable[[], str], parts: Sequence[str] = ()) -> None:
        """store: returns the store's problem, "" if it is healthy; parts: the components that this process runs."""
        self._cache, self._store = cache, store
        self._here = {PARTS[part]: "it has not started yet" for part in parts if part in PARTS}

    def note(self, part: str, problem: str) -> None:
        """Record that a component of this process has started ("") or has failed."""
        if part in PARTS:
            self._here[PARTS[part]] = problem

    def status(self, name: str) -> Object:
        """Return the status of a component. Raises NotFound."""
        if name != STORE and name not in LEASES:
            details = {"name": name, "kind": "componentstatus"}
            raise NotFound(f'componentstatus "{name}" not found', details=details)
        problem = self._store() if name == STORE else self._problem(name)
        condition = {"type": "Healthy", "status": "False" if problem else "True", "message": problem or "ok"}
        return {"kind": "ComponentStatus", "apiVersion": "v1", "metadata": {"name": name}, "conditions": [condition]}

    def statuses(self) -> list[Object]:
        """Return the status of every component."""
        return [self.status(name) for name in sorted((STORE, *LEASES))]

    def _problem(self, name: str) -> str:
        if name in self._here:
            return self._here[name]
        lease = self._cache.collection("coordination.k8s.io", "leases").get(Key("kube-system", LEASES[name]))
        spec = {} if lease is None else spec_of(lease.object)
        if not spec.get("holderIdentity") or not spec.get("renewTime"):
            return f"it is not part of this server, and no process holds the Lease kube-system/{LEASES[name]}"
        if parse_time(spec["renewTime"]).timestamp() + spec.get("leaseDurationSeconds", 0) < time.time():
            return f"{spec['holderIdentity']} has not renewed the Lease kube-system/{LEASES[name]} since {spec['renewTime']}"
        return ""

"""Endpoints: the older form of EndpointSlice, one object per Service, cut at 1,000 addresses."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import datetime
from itertools import islice
from typing import Any

from sortedcontainers import SortedDict

from moorings_core.client.resources import ENDPOINTS, NODES, PODS, SERVICES
from moorings_core.ports.client import Create, Update
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object, is_deleting, labels_of, name_of, namespace_of

from . import endpoints_model as model
from . import pods, writes
from .backing_pods import BackingPods
from .controller_ref import own_key
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .framework.ledgers import Ledgers

MAX_ADDRESSES = 1000
MANAGER = "endpoints.kubernetes.io/managed-by"
OURS = "endpoint-controller"
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
Entry = tuple[tuple[model.Port, ...], bool, Object]


class EndpointsController:
    """Keeps the Endpoints of Services that select pods."""

    name = "endpoint-controller"

    def __init__(self) -> None:
        self._ledgers: Ledgers[_Addresses] = Ledgers()

    def watches(self) -> Sequence[Watch]:
        """Reads services, pods and endpoints, and which nodes are simulated."""
        return (
            Watch(SERVICES, own_key, {"selecting": model.by_selecting}),
            Watch(PODS, model.services_of),
            Watch(ENDPOINTS, own_key),
            Watch(NODES, lambda view, old, new: ()),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Say what to write for a Service."""
        service, stored = view.get(SERVICES, key[1], key[0]), view.get(ENDPOINTS, key[1], key[0])
        if service is None or not model.is_selecting(service) or is_deleting(service):
            if key in self._ledgers:
                model.forget(key, view)
                self._ledgers.drop(key)
            ours = service is None and stored is not None and labels_of(stored).get(MANAGER) == OURS
            return Result([writes.delete(ENDPOINTS, stored)] if stored is not None and ours else [])
        with self._ledgers.use(key, (service["spec"], service["metadata"].get("annotations")), lambda: _Addresses(service)) as addresses:
            subsets, over = addresses.subsets(view)
        wanted = _endpoints(service, stored, subsets, over)
        if stored is None:
            return Result([Intent(Create(ENDPOINTS, wanted), ignored_errors=(AlreadyExists,))])
        if wanted == stored or (not subsets and not stored.get("subsets") and wanted["metadata"] == stored["metadata"]):
            return Result()
        failed = PendingEvent(service, "Warning", "FailedToUpdateEndpoint", "Failed to update endpoint: {error}")
        return Result([Intent(Update(ENDPOINTS, wanted), failed=failed, ignored_errors=(NotFound,))])


class _Addresses:
    """The ledger of a Service: (ports, whether ready, address) by the name of each pod."""

    def __init__(self, service: Object) -> None:
        self._service, self._pods = service, BackingPods(service)
        self._entries: Any = SortedDict()
        self._subsets: list[Object] | None = None

    def subsets(self, view: View) -> tuple[list[Object], bool]:
        """Return the subsets of the first MAX_ADDRESSES pods, and whether there are more."""
        for (_, name), pod, _ in self._pods.changes(view):
            entry = None if pod is None else self._entry(pod)
            if self._entries.pop(name, None) != entry and self._entries.bisect_left(name) < MAX_ADDRESSES:
                self._subsets = None
            if entry:
                self._entries[name] = entry
        if self._subsets is None:
            self._subsets = _subsets(map(self._entries.get, islice(self._entries, MAX_ADDRESSES)))
        return self._subsets, len(self._entries) > MAX_ADDRESSES

    def _entry(self, pod: Object) -> Entry | None:
        service, unready_too = self._service, model.publishes_unready(self._service)
        ip, ports = model.address_of(pod, (service["spec"].get("ipFamilies") or ["IPv4"])[0]), model.ports_of(service, pod)
        if not ip or (not ports and service["spec"].get("ports")) or (is_deleting(pod) and not unready_too):
            return None
        return ports, unready_too or pods.is_ready(pod), _address(service, pod, ip)


def _subsets(entries: Iterable[Entry]) -> list[Object]:
    groups: dict[tuple[model.Port, ...], tuple[list[Object], list[Object]]] = defaultdict(lambda: ([], []))
    for ports, is_ready, address in entries:
        groups[ports][not is_ready].append(address)
    subsets = []
    for ports, (ready, unready) in sorted(groups.items()):
        lists = {"addresses": ready, "notReadyAddresses": unready, "ports": [port.written() for port in ports]}
        subset = {name: _sorted(values) if name != "ports" else values for name, values in lists.items() if values}
        subsets.append(_unnamed(subset))
    return subsets


def _address(service: Object, pod: Object, ip: str) -> Object:
    address: Object = {"ip": ip, "targetRef": model.reference(pod)}
    if node := pod["spec"].get("nodeName"):
        address["nodeName"] = node
    if name := model.hostname(service, pod):
        address["hostname"] = name
    return address


def _sorted(addresses: Sequence[Object]) -> list[Object]:
    return sorted(addresses, key=lambda address: (address["ip"], address["targetRef"]["uid"]))


def _unnamed(subset: Object) -> Object:
    """A lone port has no name here, where a slice has an empty one."""
    ports = subset.get("ports")
    if ports:
        subset["ports"] = [{k: v for k, v in port.items() if v != ""} for port in ports]
    return subset


def _endpoints(service: Object, stored: Object | None, subsets: Sequence[Object], over: bool) -> Object:
    metadata: Object = dict(stored["metadata"]) if stored else {"name": name_of(service), "namespace": namespace_of(service)}
    labels = {**labels_of(service), MANAGER: OURS}
    labels |= {model.HEADLESS: ""} if model.is_headless(service) else {}
    metadata["labels"] = labels
    annotations = {k: v for k, v in (metadata.get("annotations") or {}).items() if k != OVER_CAPACITY}
    annotations |= {OVER_CAPACITY: "truncated"} if over else {}
    if annotations:
        metadata["annotations"] = annotations
    else:
        metadata.pop("annotations", None)
    made: Object = {"apiVersion": "v1", "kind": "Endpoints", **(stored or {}), "metadata": metadata}
    made.pop("subsets", None)
    return made | ({"subsets": list(subsets)} if subsets else {})

"""EndpointSlice: the endpoints of each Service, at most 100 to a slice, with as few slices written as possible."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, PODS, SERVICES
from moorings_core.ports import timestamps
from moorings_core.ports.client import Create, Update
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, is_deleting, key_of, labels_of, name_of, namespace_of

from . import endpoints_model as model
from . import topology_hints, writes
from .backing_pods import zone_of
from .controller_ref import own_key, reference_to
from .endpointslice_ledger import SLICE_WEIGHT, Group, SliceLedger
from .endpointslice_plan import Slice, SlicePlan
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .framework.ledgers import Ledgers
from .nodelifecycle import by_node

SERVICE = "kubernetes.io/service-name"
MANAGER = "endpointslice.kubernetes.io/managed-by"
MANAGED_BY = "endpointslice-controller.k8s.io"
TRIGGERED = "endpoints.kubernetes.io/last-change-trigger-time"


class EndpointSliceController:
    """Keeps the slices of Services that select pods."""

    name = "endpoint-slice-controller"

    def __init__(self) -> None:
        self._ledgers: Ledgers[SliceLedger] = Ledgers()

    def watches(self) -> Sequence[Watch]:
        """Reads services, pods, slices and the zones of nodes."""
        by_service = {"service": _by_service}
        return (
            Watch(SERVICES, own_key, {"automatic": _by_automatic, "selecting": model.by_selecting}),
            Watch(PODS, model.services_of, {"node": by_node}),
            Watch(ENDPOINT_SLICES, _service_of_slice, by_service),
            Watch(NODES, _services_of_node),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the writes of a Service's slices."""
        service = view.get(SERVICES, key[1], key[0])
        if service is None or is_deleting(service) or not model.is_selecting(service):
            if key in self._ledgers:
                model.forget(key, view)
                self._ledgers.drop(key)
            return Result()
        basis = (service["spec"], *(service["metadata"].get(name) for name in ("uid", "labels", "annotations")))
        with self._ledgers.use(key, basis, lambda: SliceLedger(service)) as ledger:
            ledger.update(view)
        view.expect_work(SLICE_WEIGHT * len(ledger.suspects) + sum(map(len, ledger.unplaced.values())))
        plan = SlicePlan(ledger)
        notes = [note for family in ledger.families if (note := _give_hints(service, family, ledger, plan, view))]
        intents: list[Intent] = []
        suspects = set()
        for each in plan.slices():
            found = _write(service, each, now, keep_empty=any(each is kept for kept in plan.placeholders))
            intents += found
            if each.stored is not None and (found or not each.endpoints):  # an empty slice has to go when endpoints come
                suspects.add(name_of(each.stored))
        ledger.suspects = suspects
        return Result(intents, notes)


def _give_hints(service: Object, family: str, ledger: SliceLedger, plan: SlicePlan, view: View) -> PendingEvent | None:
    """Set topology hints in the endpoints of one family; return the event about it."""
    before = ledger.slices.count((family, "hinted"))
    if topology_hints.is_automatic(service):
        problem = plan.hint_by_cpus(family, view.summary(NODES, "namespace", "", topology_hints.ZoneCpus))
        return _told(service, family, problem or topology_hints.ENABLED, fine=not problem) if problem or not before else None
    distribution = service["spec"].get("trafficDistribution")
    for each in plan.slices() if distribution else ():
        if each.group[0] == family:
            each.endpoints = [topology_hints.by_distribution(distribution, endpoint) for endpoint in each.endpoints]
    if before and distribution is None and topology_hints.is_disabled(service):
        return _told(service, family, topology_hints.DISABLED, fine=False)
    return None


def _told(service: Object, family: str, words: str, *, fine: bool) -> PendingEvent:
    reason = "TopologyAwareHintsEnabled" if fine else "TopologyAwareHintsDisabled"
    return PendingEvent(service, "Normal" if fine else "Warning", reason, f"{words}, addressType: {family}")


def _write(service: Object, each: Slice, now: datetime, *, keep_empty: bool) -> list[Intent]:
    labels = _labels(service, each.stored)
    failed = PendingEvent(service, "Warning", "FailedToUpdateEndpointSlices", "Error updating Endpoint Slices: {error}")
    if each.stored is None:
        return [Intent(Create(ENDPOINT_SLICES, _new(service, each.group, each.endpoints, labels, now)), failed=failed)]
    if not each.endpoints and not keep_empty:
        return [writes.delete(ENDPOINT_SLICES, each.stored)]
    metadata = each.stored["metadata"]
    if not each.changed and labels == (metadata.get("labels") or {}):
        return []
    annotations = {**(metadata.get("annotations") or {}), TRIGGERED: timestamps.stamp(now)}
    changed = {**each.stored, "metadata": {**metadata, "labels": labels, "annotations": annotations}, "endpoints": each.endpoints}
    return [Intent(Update(ENDPOINT_SLICES, changed), failed=failed, ignored_errors=(NotFound,))]


def _new(service: Object, group: Group, endpoints: Sequence[Object], labels: Mapping[str, str], now: datetime) -> Object:
    return {
        "apiVersion": ENDPOINT_SLICES.api_version,
        "kind": ENDPOINT_SLICES.kind,
        "metadata": {
            "generateName": f"{name_of(service)}-",
            "namespace": namespace_of(service),
            "labels": labels,
            "annotations": {TRIGGERED: timestamps.stamp(now)},
            "ownerReferences": [reference_to(service)],
        },
        "addressType": group[0],
        "endpoints": list(endpoints),
        "ports": [port.written() for port in group[1]],
    }


def _labels(service: Object, stored: Object | None) -> dict[str, str]:
    labels = {k: v for k, v in labels_of(service).items() if k not in (SERVICE, MANAGER, model.HEADLESS)}
    labels |= {SERVICE: name_of(service), MANAGER: MANAGED_BY}
    return labels | ({model.HEADLESS: ""} if model.is_headless(service) else {})


def _by_automatic(service: Object) -> Iterable[str]:
    return ("yes",) if topology_hints.is_automatic(service) else ()


def _by_service(stored: Object) -> Iterable[str]:
    labels = labels_of(stored)
    ours = labels.get(MANAGER) == MANAGED_BY and SERVICE in labels
    return (f"{namespace_of(stored)}/{labels[SERVICE]}",) if ours else ()


def _service_of_slice(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    for stored in (old, new):
        if stored is not None:
            for owner in _by_service(stored):
                yield tuple(owner.split("/", 1))


def _services_of_node(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Of a node only its zone matters, and to Services with hints by zones' CPUs whether it is ready."""
    zones = zone_of(old), zone_of(new)
    if view.count(SERVICES, "automatic", "yes") and (zones[0] != zones[1] or bool(old and is_ready(old)) != bool(new and is_ready(new))):
        yield from map(key_of, view.by_index(SERVICES, "automatic", "yes"))
    if zones[0] == zones[1]:
        return
    node = new if new is not None else old
    for pod in view.by_index(PODS, "node", name_of(node)) if node else ():
        yield from model.services_of(view, None, pod)

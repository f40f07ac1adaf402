"""What a pod consumes on a node: effective resource requests and host ports.

Source: upstream's resource helpers (component-helpers/resource): regular containers add up, an init container needs its own
request on top of the sidecars started before it, the larger of both counts, overhead is added, pod-level values win.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import lru_cache

from moorings_core.base.component_helpers import reclaimed
from moorings_core.base.component_helpers.host_ports import HostPort, host_ports
from moorings_core.base.component_helpers.sidecars import is_sidecar
from moorings_core.base.values.quantity import to_int, to_milli
from moorings_core.ports.objects import Object

CPU = "cpu"
MEMORY = "memory"
STORAGE = "ephemeral-storage"
PODS = "pods"
MAX_AMOUNT = 1 << 53
"""The upper limit of any amount, 8 PiB: a thousand pods with so much each still add up in 64 bits"""
# The requests that scores assume for a container without any: 100m and 200Mi, as upstream.
ASSUMED_CPU = 100
ASSUMED_MEMORY = 200 << 20

MAX_CACHED_REQUESTS = 32

Amounts = dict[str, int]


@dataclass(frozen=True, slots=True)
class PodResources:
    """cpu in millicores, everything else in units; `scored` is (cpu, memory) with the assumed minimum per container."""

    requests: Mapping[str, int]
    nonzero_requested: tuple[int, int]
    ports: frozenset[HostPort]


def pod_resources(pod: Object) -> PodResources:
    """Return what the pod consumes; during an in-place resize, the greater of the requested and the allocated resources."""
    spec, held = pod["spec"], allocated_resources(pod)
    containers = spec.get("containers", ())
    if held or spec.get("initContainers") or spec.get("resources") or spec.get("overhead"):
        return _of_spec(spec, held, host_ports(spec))
    requests = tuple([tuple(each.get("resources", {}).get("requests", {}).items()) for each in containers])
    is_small = len(requests) + sum(map(len, requests)) <= MAX_CACHED_REQUESTS
    return _of_requests(requests) if not (ports := host_ports(spec)) and is_small else _of_spec(spec, held, ports)


@lru_cache(maxsize=1024)
def _of_requests(requests: tuple[tuple[tuple[str, str], ...], ...]) -> PodResources:
    """Replicas share one result."""
    return _of_spec({"containers": [{"resources": {"requests": dict(each)}} for each in requests]}, {}, frozenset())


def _of_spec(spec: Object, held: Mapping[str, Mapping[str, str]], ports: frozenset[HostPort]) -> PodResources:
    scored = _effective(spec, _scored_amounts)

    def read(container: Object) -> Amounts:
        return _greater(_amounts(container), amounts(held.get(container["name"], {})))

    taken = _effective(spec, read if held else _amounts)
    slot = reclaimed.PODS if reclaimed.MILLICPU in taken else PODS  # no ordinary pod waits for a reclaimed one's place
    return PodResources({**taken, slot: 1}, (scored.get(CPU, 0), scored.get(MEMORY, 0)), ports)


def _bounded(total: Amounts) -> Amounts:
    return {name: min(value, MAX_AMOUNT) for name, value in total.items()}


def allocated_resources(pod: Object) -> dict[str, Mapping[str, str]]:
    """Return status.allocatedResources of the containers where it differs from their requests: those being resized."""
    spec, status = pod["spec"], pod.get("status", {})
    found = {}
    for each in (*status.get("containerStatuses", ()), *status.get("initContainerStatuses", ())):
        if each.get("allocatedResources"):
            found[each["name"]] = each["allocatedResources"]
    if not found:
        return {}
    containers = [*spec.get("containers", ()), *spec.get("initContainers", ())]
    asked = {c["name"]: c.get("resources", {}).get("requests") for c in containers}
    return {name: given for name, given in found.items() if given != asked.get(name)}


def amounts(resources: Mapping[str, str]) -> Amounts:
    """Return quantities as integers: cpu in millicores, the rest rounded up to units; larger amounts are cut to AMOUNT_MOST."""
    return {name: _amount(value, name == CPU) for name, value in resources.items()}


@lru_cache(maxsize=4096)
def _amount(quantity: str, milli: bool) -> int:
    return min(to_milli(quantity) if milli else to_int(quantity), MAX_AMOUNT)


def finished(pod: Object) -> bool:
    """Whether the pod has Succeeded or Failed and consumes nothing any more."""
    return pod.get("status", {}).get("phase") in ("Succeeded", "Failed")


def _effective(spec: Object, read: Callable[[Object], Amounts]) -> Amounts:
    total: Amounts = {}
    for container in spec.get("containers", ()):
        _add(total, read(container))
    if not (spec.get("initContainers") or spec.get("resources") or spec.get("overhead")):
        return _bounded(total)
    beside: Amounts = {}
    peak: Amounts = {}
    for container in spec.get("initContainers", ()):
        need = read(container)
        if is_sidecar(container):
            _add(beside, need)
            _add(total, need)
            need = beside
        else:
            need = _sum(beside, need)
        peak = _greater(peak, need)
    total = _greater(total, peak)
    total |= amounts(spec.get("resources", {}).get("requests", {}))
    _add(total, amounts(spec.get("overhead", {})))
    return _bounded(total)


def _amounts(container: Object) -> Amounts:
    return amounts(container.get("resources", {}).get("requests", {}))


def _scored_amounts(container: Object) -> Amounts:
    return {CPU: ASSUMED_CPU, MEMORY: ASSUMED_MEMORY} | _amounts(container)


def _add(total: Amounts, more: Mapping[str, int]) -> None:
    for name, value in more.items():
        total[name] = total.get(name, 0) + value


def _sum(a: Mapping[str, int], b: Mapping[str, int]) -> Amounts:
    return {name: a.get(name, 0) + b.get(name, 0) for name in a.keys() | b.keys()}


def _greater(a: Mapping[str, int], b: Mapping[str, int]) -> Amounts:
    return {name: max(a.get(name, 0), b.get(name, 0)) for name in a.keys() | b.keys()}

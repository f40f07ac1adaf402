"""In-place pod resize: allocated resources, whether a resize is feasible now, and the updates for each container. Pure.

A pod runs with what was granted; what its spec asks for beyond waits (PodResizePending) until the node has room. What was granted
stands in the pod's own status, where an agent that starts anew finds it. Source: KEP-1287, upstream's allocation manager.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.component_helpers.resource_lists import (
    POD_LEVEL,
    ZERO,
    effective_pod_limits,
    format_resources,
    parse_resources,
    total_pod_resources,
)
from moorings_core.ports.objects import Object, status_of
from moorings_core.ports.runtime import Resources

from .container_spec import RESOURCES, resources
from .runtime_pod_status import ContainerRun, RuntimePodStatus

PENDING = "PodResizePending"
IN_PROGRESS = "PodResizeInProgress"
CONDITIONS = (PENDING, IN_PROGRESS)
RESIZABLE = ("cpu", "memory")
FIELDS = ("containers", "initContainers")
Granted = Mapping[str, Object]
"""container -> its requests and limits; POD -> those of the pod as a whole, if it has any"""
POD = ""


@dataclass(slots=True)
class ResizeState:
    """What the agent keeps of a pod's resources between looks."""

    granted: Granted | None = None
    before: Granted | None = None
    """what the pod as a whole still has while it is being resized"""
    pending: str = ""
    """why what is asked for can't be granted now"""
    waits_since: float = 0.0
    running: bool = False
    """whether what was granted is not yet what all containers have"""
    error: str = ""
    applied: dict[str, Applied] = field(default_factory=dict)
    """by container id"""


@dataclass(frozen=True, slots=True)
class Applied:
    """What a run has: as limits of its cgroup, and as the API says it."""

    limits: Resources
    resources: Object


@dataclass(frozen=True, slots=True)
class Update:
    """Change the limits of a run, or, where its policy says so, end it so that it starts with the new ones."""

    run: ContainerRun
    limits: Resources
    resources: Object
    restart: bool
    less_memory: bool


def turn(pod: Object, resizing: ResizeState) -> tuple[int, bool, float]:
    """Return what pods that wait for room are sorted by: priority, QoS class, and how long they have waited."""
    return -(pod["spec"].get("priority") or 0), qos_class(pod) != "Guaranteed", resizing.waits_since


def asked(pod: Object) -> Granted:
    """Return what a pod asks for now."""
    whole = {POD: pod["spec"]["resources"]} if pod["spec"].get("resources") else {}
    return whole | {c["name"]: c.get("resources") or {} for c in _containers(pod)}


def granted_before(pod: Object) -> Granted:
    """Return what was granted a pod by what its status says; what its spec says where there is nothing yet."""
    status = status_of(pod)
    known = {s["name"]: s for f in ("containerStatuses", "initContainerStatuses") for s in status.get(f) or ()}
    return {
        name: _as_granted(wanted, known.get(name) or {}) if name else _whole_before(wanted, status) for name, wanted in asked(pod).items()
    }


def _whole_before(wanted: Object, status: Object) -> Object:
    """Return what a pod as a whole was granted of what it asks for; its status tells more than that."""
    had = {"requests": status.get("allocatedResources") or {}, "limits": (status.get("resources") or {}).get("limits") or {}}
    return {kind: {n: had[kind].get(n, value) if kind in had else value for n, value in given.items()} for kind, given in wanted.items()}


def _as_granted(wanted: Object, status: Object) -> Object:
    if "resources" not in status:
        return wanted
    requests = status.get("allocatedResources") or {}
    return {**status["resources"], **({"requests": requests} if requests else {})}


def with_granted(pod: Object, granted: Granted) -> Object:
    """Return the pod as it is to run: with what it was granted."""
    spec = dict(pod["spec"])
    for kind in FIELDS:
        if kind in spec:
            spec[kind] = [{**c, "resources": granted.get(c["name"], c.get("resources") or {})} for c in spec[kind]]
    spec.pop("resources", None)
    return {**pod, "spec": spec | ({"resources": granted[POD]} if POD in granted else {})}


def pod_resource_status(pod: Object, resizing: ResizeState) -> Object:
    """Return what a status says of the pod as a whole: what it was granted, and what it has."""
    granted = pod if resizing.granted is None else with_granted(pod, resizing.granted)
    had = granted if resizing.before is None else with_granted(pod, resizing.before)
    allocated = format_resources(total_pod_resources(granted, "requests", overhead=True))
    return {"resources": _had(had)} | ({"allocatedResources": allocated} if allocated else {})


def _had(pod: Object) -> Object:
    """Return the resources of a pod as a whole: until it runs those of all its containers, then what its cgroup has."""
    kinds = {kind: total_pod_resources(pod, kind, overhead=True) for kind in ("requests", "limits")}
    if status_of(pod).get("phase") == "Running":
        own = pod["spec"].get("resources") or {}
        kinds["requests"] = {n: a for n, a in kinds["requests"].items() if n in POD_LEVEL or n in (own.get("requests") or {})}
        kinds["limits"] = parse_resources(own.get("limits")) | effective_pod_limits(pod)
    return {kind: format_resources(found) for kind, found in kinds.items() if found}


def memory_below_usage(had: Resources, wanted: Resources, used: int) -> str:
    """Return why a pod as a whole can't have less memory: it uses more (bytes); "" where it can."""
    is_less = bool(wanted.memory and (not had.memory or wanted.memory < had.memory))
    if not is_less or used < wanted.memory:
        return ""
    return f"cannot decrease memory limits: attempting to set pod memory limit ({wanted.memory}) below current usage ({used})"


def wider(one: Resources, other: Resources) -> Resources:
    """Return limits with room for both."""
    greatest = {k: max(getattr(one, k), getattr(other, k)) for k in ("cpu_shares", "cpu_quota", "memory")}
    unlimited = {k: 0 for k in ("cpu_quota", "memory") if not (getattr(one, k) and getattr(other, k))}
    return replace(one, **(greatest | unlimited))


def plan(pod: Object, observed: RuntimePodStatus, applied: dict[str, Applied], memory: int) -> list[Update]:
    """Return the runs whose limits are not those granted; `applied` learns of runs seen for the first time.

    memory: the node's, in bytes.
    """
    updates: list[Update] = []
    containers = {c["name"]: c for c in _containers(pod)}
    alive = {run.state.id for run in observed.running}
    for gone in applied.keys() - alive:
        del applied[gone]
    for run in observed.running:
        container = containers.get(run.state.name)
        if container is None:
            continue
        wanted, given = resources(pod, container, memory), container.get("resources") or {}
        known = applied.setdefault(run.state.id, Applied(_limits_at_start(run, wanted), given))
        restart = _must_restart(container, known, wanted)
        if _same(known.limits, wanted) and not restart:
            applied[run.state.id] = Applied(wanted, given)
        else:
            less = bool(wanted.memory and (not known.limits.memory or wanted.memory < known.limits.memory))
            updates.append(Update(run, wanted, given, restart, less))
    return updates


def conditions(resizing: ResizeState) -> list[Object]:
    """Return the conditions that tell how far a resize is; none where nothing is asked for that is not there."""
    found: list[Object] = []
    if resizing.pending:
        found.append({"type": PENDING, "status": "True", "reason": "Deferred", "message": resizing.pending})
    if resizing.running:
        failed = {"reason": "Error", "message": resizing.error} if resizing.error else {}
        found.append({"type": IN_PROGRESS, "status": "True", **failed})
    return found


def summary(pod: Object, prefix: str, error: str = "") -> str:
    """Return the text of an event about a resize."""
    message: Object = {
        kind: [{"name": c["name"], "resources": c.get("resources") or {}} for c in pod["spec"].get(kind) or ()] for kind in FIELDS
    }
    message |= {"generation": pod["metadata"].get("generation", 0)} | ({"error": error} if error else {})
    return f"{prefix}: {json.dumps({k: v for k, v in message.items() if v}, separators=(',', ':'))}"


def _containers(pod: Object) -> Iterator[Object]:
    for kind in FIELDS:
        yield from pod["spec"].get(kind) or ()


def _limits_at_start(run: ContainerRun, otherwise: Resources) -> Resources:
    """Return what a run was made with, as its annotation says."""
    text = run.detail.annotations.get(RESOURCES)
    return Resources(**json.loads(text)) if text else otherwise


def _same(a: Resources, b: Resources) -> bool:
    """The out-of-memory score is given at birth and stays."""
    left, right = asdict(a), asdict(b)
    return all(left[k] == right[k] for k in left if k != "oom_score_adj")


def _must_restart(container: Object, known: Applied, wanted: Resources) -> bool:
    """A request can change without a limit, and counts all the same. Source: kuberuntime_manager.go, computePodResizeAction."""
    before, after = known.limits, wanted
    had, asks = (_requests(given or {}) for given in (known.resources, container.get("resources")))
    changed = {
        "memory": before.memory != after.memory or had["memory"] != asks["memory"],
        "cpu": (before.cpu_shares, before.cpu_quota) != (after.cpu_shares, after.cpu_quota) or had["cpu"] != asks["cpu"],
    }
    policies = {p["resourceName"]: p["restartPolicy"] for p in container.get("resizePolicy") or ()}
    return any(differs and policies.get(name) == "RestartContainer" for name, differs in changed.items())


def _requests(given: Object) -> dict[str, Fraction]:
    found = parse_resources(given.get("requests"))
    return {name: found.get(name, ZERO).value for name in RESIZABLE}

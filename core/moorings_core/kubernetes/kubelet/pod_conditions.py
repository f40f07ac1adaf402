"""Pod conditions that the agent sets: Initialized, Ready, ... Pure. Source: upstream's pkg/kubelet/status/generate.go."""

from collections.abc import Sequence

from moorings_core.base.component_helpers.sidecars import is_sidecar
from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object, status_of

from . import resize_plan, restart_all_containers
from .pod_phase import FINAL
from .resize_plan import ResizeState
from .runtime_pod_status import RuntimePodStatus

READY_TO_START = "PodReadyToStartContainers"
OWN = (READY_TO_START, "Initialized", "Ready", "ContainersReady", "PodScheduled", restart_all_containers.CONDITION, *resize_plan.CONDITIONS)
"""The types that the agent writes; other controllers write all others."""
COMPLETED = {"Succeeded": "PodCompleted", "Failed": "PodFailed"}
DISRUPTION = {"type": "DisruptionTarget", "status": "True", "reason": "TerminationByKubelet"}


def is_own(condition: Object) -> bool:
    """Whether the agent has written a condition; DisruptionTarget has several writers."""
    return condition["type"] in OWN or (condition["type"], condition.get("reason")) == (DISRUPTION["type"], DISRUPTION["reason"])


def with_disruption(pod: Object, found: Sequence[Object], message: str, now: str) -> list[Object]:
    """Return conditions with the one that tells Jobs that the node has ended their pod."""
    known = next((c for c in found if c["type"] == DISRUPTION["type"]), None)
    seen = {"observedGeneration": pod["metadata"]["generation"]} if "generation" in pod["metadata"] else {}
    return [*(c for c in found if c is not known), _since(DISRUPTION | seen | {"message": message}, known, now)]


def conditions(
    pod: Object,
    observed: RuntimePodStatus,
    resizing: ResizeState,
    initial: Sequence[Object],
    regular: Sequence[Object],
    phase: str,
    now: str,
) -> list[Object]:
    """Return all conditions of a pod: the agent's own, with the time of their last change, and those of others.

    initial, regular: the statuses of the containers; now: the time as the API writes it.
    """
    sidecars = [status for container, status in zip(pod["spec"].get("initContainers") or (), initial, strict=True) if is_sidecar(container)]
    containers = _containers_ready([s["name"] for s in [*sidecars, *regular] if not s["ready"]], phase)
    wanted = [_sandbox(observed), _initialized(pod, initial, regular, phase), _ready(pod, containers), containers]
    wanted.append({"type": "PodScheduled", "status": "True"})
    wanted += [] if phase in FINAL else resize_plan.conditions(resizing)
    wanted += restart_all_containers.condition(pod, observed, phase)
    known = {c["type"]: c for c in status_of(pod).get("conditions") or ()}
    generation = pod["metadata"].get("generation")
    seen = {} if generation is None else {"observedGeneration": generation}
    others = [c for t, c in known.items() if t not in OWN]
    return [*(_since(c | seen, known.get(c["type"]), now) for c in wanted), *others]


def _sandbox(observed: RuntimePodStatus) -> Object:
    if observed.sandbox is not None:
        return {"type": READY_TO_START, "status": "True"}
    text = "the pod's sandbox has ended" if observed.sandboxes else "the pod has no sandbox yet"
    return {"type": READY_TO_START, "status": "False", "reason": "PodSandboxNotReady", "message": text}


def _initialized(pod: Object, initial: Sequence[Object], regular: Sequence[Object], phase: str) -> Object:
    """Once a pod is initialized it stays so, whatever starts again."""
    if phase == "Succeeded":
        return {"type": "Initialized", "status": "True", "reason": "PodCompleted"}
    pairs = zip(pod["spec"].get("initContainers") or (), initial, strict=True)
    missing = [s["name"] for container, s in pairs if not s["started" if is_sidecar(container) else "ready"]]
    known = status_of(pod).get("conditions") or ()
    was = any(c["type"] == "Initialized" and c["status"] == "True" for c in known)
    if was or not missing or any("waiting" not in s["state"] for s in regular):
        return {"type": "Initialized", "status": "True"}
    text = f"containers with incomplete status: [{' '.join(missing)}]"
    return {"type": "Initialized", "status": "False", "reason": "ContainersNotInitialized", "message": text}


def _containers_ready(unready: Sequence[str], phase: str) -> Object:
    if phase in FINAL:
        return {"type": "ContainersReady", "status": "False", "reason": COMPLETED[phase]}
    if unready:
        text = f"containers with unready status: [{' '.join(unready)}]"
        return {"type": "ContainersReady", "status": "False", "reason": "ContainersNotReady", "message": text}
    return {"type": "ContainersReady", "status": "True"}


def _ready(pod: Object, containers: Object) -> Object:
    """Return whether the pod is ready: its containers are, and all of its gates are open."""
    gates = [gate["conditionType"] for gate in pod["spec"].get("readinessGates") or ()]
    if containers["status"] != "True" or not gates:
        return {**containers, "type": "Ready"}
    known = {c["type"]: c["status"] for c in status_of(pod).get("conditions") or ()}
    closed = [_closed(gate, known.get(gate)) for gate in gates if known.get(gate) != "True"]
    if not closed:
        return {**containers, "type": "Ready"}
    return {"type": "Ready", "status": "False", "reason": "ReadinessGatesNotReady", "message": ", ".join(closed)}


def _closed(gate: str, status: str | None) -> str:
    if status is None:
        return f'the pod has no condition for its readiness gate "{gate}"'
    return f'the status of pod readiness gate "{gate}" is not "True", but {status}'


def _since(condition: Object, known: Object | None, now: str) -> Object:
    """Add when the condition came to be as it is."""
    return dated({**condition, "lastProbeTime": None}, known, now)

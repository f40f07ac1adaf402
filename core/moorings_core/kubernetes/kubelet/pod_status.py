"""Pod status, from what the runtime reports. Pure; the same input gives the same status, so that only changes are written.

Source: upstream's status generation: phase, conditions, container statuses.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.component_helpers.sidecars import is_sidecar
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, status_of

from . import resize_plan, restart_all_containers
from .pod_actions import ProbeView, RestartHistory
from .pod_conditions import conditions, with_disruption
from .pod_phase import FINAL, finished
from .pod_phase import phase as phase_of
from .resize_plan import ResizeState
from .runtime_pod_status import ContainerRun, RuntimePodStatus

Waiting = Mapping[str, tuple[str, str]]
"""container -> (reason, message) of why it does not run"""


@dataclass(frozen=True, slots=True)
class View:
    """Everything a status is made from besides the pod."""

    observed: RuntimePodStatus
    probes: Mapping[str, ProbeView]
    waiting: Waiting
    memory: RestartHistory
    host_addresses: tuple[str, ...]
    runtime: str
    now: float
    terminated: bool = False
    messages: Mapping[str, str] = field(default_factory=dict)
    """termination messages by container id"""
    verdict: tuple[str, str] | None = None
    """(reason, message) of why the agent fails the whole pod"""
    resizing: ResizeState = field(default_factory=ResizeState)
    is_held: bool = False
    is_disrupted: bool = False


def pod_status(pod: Object, view: View) -> Object:
    """Return the whole status."""
    spec, old = pod["spec"], pod.get("status", {})
    initial = [_container_status(c, pod, view, "initContainerStatuses") for c in spec.get("initContainers", ())]
    regular = [_container_status(c, pod, view, "containerStatuses") for c in spec["containers"]]
    if view.terminated:
        initial, regular = finished(spec, initial, regular)
    phase = _phase(pod, view, [*initial, *regular])
    status: Object = {
        "phase": phase,
        "qosClass": qos_class(pod),
        "conditions": conditions(pod, view.observed, view.resizing, initial, regular, phase, timestamps.unix_stamp(view.now)),
        "startTime": old.get("startTime") or timestamps.unix_stamp(view.now),
        "containerStatuses": regular,
    }
    status |= resize_plan.pod_resource_status(pod, view.resizing)
    if "generation" in pod["metadata"]:
        status["observedGeneration"] = pod["metadata"]["generation"]
    if initial:
        status["initContainerStatuses"] = initial
    if spec.get("ephemeralContainers"):
        status["ephemeralContainerStatuses"] = [
            _container_status(c, pod, view, "ephemeralContainerStatuses") for c in spec["ephemeralContainers"]
        ]
    if view.host_addresses:
        status["hostIP"] = view.host_addresses[0]
        status["hostIPs"] = [{"ip": a} for a in view.host_addresses]
    addresses = view.host_addresses if spec.get("hostNetwork") else view.observed.addresses
    addresses = addresses or tuple(i["ip"] for i in old.get("podIPs", ()))
    if addresses:
        status["podIP"] = addresses[0]
        status["podIPs"] = [{"ip": a} for a in addresses]
    for field_ in ("reason", "message", "nominatedNodeName"):
        if field_ in old:
            status[field_] = old[field_]
    if view.verdict and view.terminated:
        status["reason"], status["message"] = view.verdict
        if view.is_disrupted:
            status["conditions"] = with_disruption(pod, status["conditions"], view.verdict[1], timestamps.unix_stamp(view.now))
    return status


def full_name(pod: Object) -> str:
    """Return a pod as messages name it: NAME_NAMESPACE(UID)."""
    metadata = pod["metadata"]
    return f"{metadata['name']}_{metadata['namespace']}({metadata['uid']})"


def written(seconds: float) -> str:
    """Return a time span as Kubernetes writes it: 10s, 1m20s, 1h0m0s."""
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}h{minutes}m{rest}s" if hours else f"{minutes}m{rest}s" if minutes else f"{seconds:g}s"


def _phase(pod: Object, view: View, statuses: list[Object]) -> str:
    old, spec, observed = status_of(pod).get("phase"), pod["spec"], view.observed
    if old in FINAL:
        return str(old)
    if view.verdict:
        return "Failed" if view.terminated else str(old or "Pending")
    initialized = observed.sandbox is not None and any(observed.latest(c["name"]) for c in spec["containers"])
    found = phase_of(spec, {s["name"]: s for s in statuses}, initialized=initialized, terminated=view.terminated)
    return "Failed" if view.terminated and found not in FINAL else found


def _container_status(container: Object, pod: Object, view: View, kind: str) -> Object:
    name = container["name"]
    run, before = view.observed.latest(name), view.observed.previous(name)
    known: Object = next((s for s in status_of(pod).get(kind) or () if s["name"] == name), {"state": {}})
    if run is None and before is None and "terminated" in known["state"]:
        return known  # the runtime has lost its record, as on a disk that was exchanged: what was said of the end stays true
    probe = view.probes.get(run.state.id, ProbeView()) if run else ProbeView()
    running = run is not None and run.running
    started = running and (bool(probe.started) if container.get("startupProbe") else True)
    has_readiness = bool(container.get("readinessProbe"))
    initial = kind == "initContainerStatuses" and not is_sidecar(container)
    if initial:
        ready = run is not None and run.exited and run.detail.exit_code == 0
    else:
        ready = started and not view.is_held and (bool(probe.ready) if has_readiness else True)
    state, last = _state(container, pod, view, run)
    status: Object = {
        "name": name,
        "image": container["image"],
        "imageID": run.detail.image_ref if run else "",
        "ready": ready,
        "started": started,
        "restartCount": _restarts(known, view, run, view.observed.attempts(name)),
        "state": state,
        "lastState": last or ({"terminated": _terminated(before, view)} if before else {}),
    }
    if run is not None:
        status["containerID"] = f"{view.runtime}://{run.state.id}"
        status |= _resources(name, run, view.resizing)
    return status


def _restarts(known: Object, view: View, run: ContainerRun | None, attempts: int) -> int:
    """Return how often a container was started again. Never less than before, though the runtime may lose its records."""
    count = int(known.get("restartCount") or 0)
    if run is None:
        return max(attempts - 1, count)
    is_new = "containerID" in known and known["containerID"] != f"{view.runtime}://{run.state.id}"
    return max(run.state.attempt, count + is_new)


def _resources(name: str, run: ContainerRun, resizing: ResizeState) -> Object:
    """Return what a container was granted and what it has."""
    granted = (resizing.granted or {}).get(name)
    if granted is None:
        return {}
    known = resizing.applied.get(run.state.id) if run.running else None
    requests = granted.get("requests")
    return {"resources": known.resources if known else granted} | ({"allocatedResources": requests} if requests else {})


def _state(container: Object, pod: Object, view: View, run: ContainerRun | None) -> tuple[Object, Object]:
    """Return (state, lastState) of a container; lastState is {} where an earlier run says it."""
    name = container["name"]
    if run is not None and run.running:
        return {"running": {"startedAt": timestamps.unix_stamp(run.detail.started)}}, {}
    waiting = view.waiting.get(name)
    if run is not None and run.exited:
        ended = _terminated(run, view)
        if view.terminated:
            return {"terminated": ended}, {}
        if view.memory.not_before.get(name, 0) > view.now and view.memory.counted.get(name) == run.state.id:
            delay = written(view.memory.not_before[name] - run.detail.finished)
            text = f"back-off {delay} restarting failed container={name} pod={full_name(pod)}"
            return {"waiting": {"reason": "CrashLoopBackOff", "message": text}}, {"terminated": ended}
        if waiting:
            return {"waiting": _waiting(*waiting)}, {"terminated": ended}
        return {"terminated": ended}, {}
    if waiting:
        return {"waiting": _waiting(*waiting)}, {}
    if view.observed.cause is not None and name in view.observed.renewed:
        return {"waiting": _waiting(restart_all_containers.WAITING, restart_all_containers.WAITING_TEXT)}, {}
    default = "PodInitializing" if pod["spec"].get("initContainers") else "ContainerCreating"
    return {"waiting": {"reason": default}}, {}


def _waiting(reason: str, message: str) -> Object:
    return {"reason": reason, "message": message} if message else {"reason": reason}


def _terminated(run: ContainerRun, view: View) -> Object:
    detail = run.detail
    reason = detail.reason or ("Completed" if detail.exit_code == 0 else "Error")
    reason = restart_all_containers.WAITING if restart_all_containers.was_ended(run, view.observed) else reason
    found: Object = {
        "exitCode": detail.exit_code,
        "reason": reason,
        "startedAt": timestamps.unix_stamp(detail.started),
        "finishedAt": timestamps.unix_stamp(detail.finished),
        "containerID": f"{view.runtime}://{run.state.id}",
    }
    message = view.messages.get(run.state.id) or detail.message
    return found | ({"message": message} if message else {})

"""The pod phase, from the statuses of its containers. Pure.

Source: upstream's pkg/kubelet/kubelet_pods.go (getPhase) and pkg/kubelet/status/status_manager.go (TerminatePod).
"""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.restart_policy import should_restart
from moorings_core.base.component_helpers.sidecars import is_sidecar, sidecars
from moorings_core.ports.objects import Object, status_of

from . import restart_all_containers

FINAL = ("Succeeded", "Failed")
UNKNOWN = "ContainerStatusUnknown"
KILLED = 137


def has_ended(pod: Object) -> bool:
    """Whether the API has a pod as ended: it never runs again."""
    return status_of(pod).get("phase") in FINAL


def phase(spec: Object, statuses: Mapping[str, Object], *, initialized: bool, terminated: bool) -> str:
    """Return the phase of a pod. statuses: of its init and regular containers, by name.

    initialized: a regular container was started in the sandbox of now, so that sidecars may restart without making the pod Pending.
    terminated: nothing of the pod will run again, whatever its restart policy says.
    """
    policy = spec.get("restartPolicy", "Always")
    first = [c for c in spec.get("initContainers") or () if not is_sidecar(c)]
    beside, regular = [statuses[c["name"]] for c in sidecars(spec)], [statuses[c["name"]] for c in spec["containers"]]
    if any(_failed(c, statuses[c["name"]], policy) for c in first):
        return "Failed"
    if any(_end(statuses[c["name"]]) is None for c in first) or any(_has_not_run(s) for s in [*beside, *regular]):
        return "Pending"
    if not initialized and any("running" in s["state"] and not s["started"] for s in beside):
        return "Pending"
    if any("running" in s["state"] for s in [*beside, *regular]):
        return "Running"
    if not terminated and any(_restarts(c, statuses[c["name"]], policy) for c in spec["containers"]):
        return "Running"
    succeeded = all((s["state"].get("terminated") or {}).get("exitCode") == 0 for s in regular)
    return "Succeeded" if succeeded else "Failed"


def finished(spec: Object, initial: Sequence[Object], regular: Sequence[Object]) -> tuple[list[Object], list[Object]]:
    """Return the statuses of init and regular containers of a pod that has been terminated: each that may have run has ended.

    How a container ended that the runtime knows nothing of is not known, so that it counts as a failure.
    """
    begun = [i for i, status in enumerate(initial) if "waiting" not in status["state"] or status["lastState"]]
    last = max(begun, default=0)
    done = not initial or _was_initialized(spec, initial, regular)
    return [_ended(s) if i <= last else s for i, s in enumerate(initial)], [_ended(s) if done else s for s in regular]


def _was_initialized(spec: Object, initial: Sequence[Object], regular: Sequence[Object]) -> bool:
    """Whether regular containers may have been started."""
    if any("waiting" not in s["state"] or s["lastState"] for s in regular):
        return True
    if is_sidecar(spec["initContainers"][-1]):
        return "running" in initial[-1]["state"] and bool(initial[-1]["started"])
    return (_end(initial[-1]) or {}).get("exitCode") == 0


def _ended(status: Object) -> Object:
    if "terminated" in status["state"]:
        return status
    text = "the runtime has no record of the container's end"
    return {**status, "ready": False, "started": False, "state": {"terminated": {"exitCode": KILLED, "reason": UNKNOWN, "message": text}}}


def _end(status: Object) -> Object | None:
    """Return how a container ended last, None while it runs or where it never did."""
    if "running" in status["state"]:
        return None
    found: Object | None = status["state"].get("terminated") or status["lastState"].get("terminated")
    return found


def _has_not_run(status: Object) -> bool:
    return "running" not in status["state"] and _end(status) is None


def _failed(container: Object, status: Object, policy: str) -> bool:
    end = _end(status)
    return end is not None and end["exitCode"] != 0 and not _restarts(container, status, policy)


def _restarts(container: Object, status: Object, policy: str) -> bool:
    end = _end(status)
    return end is not None and (should_restart(container, policy, end["exitCode"]) or end.get("reason") == restart_all_containers.WAITING)

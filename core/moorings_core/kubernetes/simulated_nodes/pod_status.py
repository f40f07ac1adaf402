"""The status of a simulated pod: running, or ended. Pure. Source: the kubelet's pkg/kubelet/status/generate.go."""

from collections.abc import Sequence

from moorings_core.ports.conditions import is_true as is_true
from moorings_core.ports.objects import Object, status_of

OURS = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady")


def started(pod: Object, now: str, host_ips: Sequence[str], pod_ips: Sequence[str]) -> Object:
    """Return the status of a pod whose init containers are done and whose containers run."""
    status = running(pod, now)
    status["startTime"] = status.get("startTime") or now
    status["hostIP"], status["hostIPs"] = host_ips[0], [{"ip": ip} for ip in host_ips]
    status["podIP"], status["podIPs"] = pod_ips[0], [{"ip": ip} for ip in pod_ips]
    return status


def running(pod: Object, now: str) -> Object:
    """Return the status of a running pod. Containers that run already keep their start and their count of restarts."""
    spec, old = pod["spec"], status_of(pod)
    known = {each["name"]: each for field in ("initContainerStatuses", "containerStatuses") for each in old.get(field) or ()}
    ready = "" if gates_are_open(pod) else "ReadinessGatesNotReady"
    status = _with_conditions(pod, "Running", ("", "", ready, ""), now)
    status["containerStatuses"] = [_running(each, known.get(each["name"]), now) for each in spec["containers"]]
    if initial := spec.get("initContainers"):
        status["initContainerStatuses"] = [_initial(each, known.get(each["name"]), now) for each in initial]
    return status


def restarted(pod: Object, now: str, exit_code: int) -> Object:
    """Return the status of a pod whose containers have exited and run again."""
    status = running(pod, now)
    status["containerStatuses"] = [
        each
        | {"restartCount": each["restartCount"] + 1, "lastState": _exit(each, now, exit_code), "state": {"running": {"startedAt": now}}}
        for each in status["containerStatuses"]
    ]
    return status


def ended(pod: Object, now: str, exit_code: int) -> Object:
    """Return the status of a pod whose containers have exited for good."""
    reason = "PodFailed" if exit_code else "PodCompleted"
    status = _with_conditions(pod, "Failed" if exit_code else "Succeeded", (reason, "", reason, reason), now)
    for field, code in (("containerStatuses", exit_code), ("initContainerStatuses", 0)):
        if field in status:
            status[field] = [_stopped(each, now, code) if "running" in each.get("state", ()) else each for each in status[field]]
    return status


def gates_are_open(pod: Object) -> bool:
    """Whether the conditions of all readiness gates are true."""
    gates = pod["spec"].get("readinessGates")
    return not gates or all(is_true(pod, gate["conditionType"]) for gate in gates)


def _with_conditions(pod: Object, phase: str, reasons: Sequence[str], now: str) -> Object:
    """Return the status in a phase. reasons: why each of OURS is false, "" where it is true."""
    old, generation = status_of(pod), pod["metadata"].get("generation", 1)
    known = {each["type"]: each for each in old.get("conditions") or ()}
    conditions = []
    for kind, reason in zip(OURS, reasons, strict=True):
        value, before = "False" if reason else "True", known.pop(kind, None)
        since = before.get("lastTransitionTime") or now if before and before["status"] == value else now
        condition = {"type": kind, "observedGeneration": generation, "status": value, "lastTransitionTime": since}
        conditions.append(condition | {"reason": reason} if reason else condition)
    return {**old, "phase": phase, "observedGeneration": generation, "conditions": [*conditions, *known.values()]}


def _running(container: Object, known: Object | None, now: str) -> Object:
    name, image = container["name"], container.get("image", "")
    if known is not None and "running" in known.get("state", ()):
        return known | {"image": image, "ready": True}
    state = {"running": {"startedAt": now}}
    return {"name": name, "state": state, "lastState": {}, "ready": True, "restartCount": 0, "image": image, "imageID": "", "started": True}


def _initial(container: Object, known: Object | None, now: str) -> Object:
    if container.get("restartPolicy") == "Always":
        return _running(container, known, now)
    if known is not None and "terminated" in known.get("state", ()):
        return known
    return _stopped(_running(container, None, now), now, 0) | {"ready": True}


def _stopped(container: Object, now: str, exit_code: int) -> Object:
    return container | {"ready": False, "started": False, "state": _exit(container, now, exit_code)}


def _exit(container: Object, now: str, code: int) -> Object:
    began = container["state"]["running"].get("startedAt") or now
    return {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed", "startedAt": began, "finishedAt": now}}

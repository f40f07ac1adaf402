"""Says why pods are not Ready. Source: the Kubernetes API reference, PodStatus and ContainerState."""

from collections.abc import Iterator, Sequence

from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, condition_of, is_deleting, key_of, owner_references_of

MAX_PODS = 20
PULL_FAILURES = ("ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull")


def describe(pods: Sequence[Object], events: Sequence[Object] = ()) -> list[str]:
    """Return a line for each pod that is neither Ready nor completed, with its last warning among the events."""
    warnings = {
        event["involvedObject"].get("uid"): event.get("message", "")
        for event in sorted(events, key=lambda event: event.get("lastTimestamp") or "")
        if event.get("type") == "Warning"
    }
    late = [pod for pod in pods if not is_ready(pod) and pod["status"].get("phase") != "Succeeded"]
    lines = []
    for pod in late[:MAX_PODS]:
        metadata = pod["metadata"]
        reasons = "; ".join(_reasons(pod)) or pod["status"].get("phase", "Pending")
        if (warning := warnings.get(metadata["uid"], "")) not in reasons:
            reasons += f"; last warning: {warning}"
        lines.append(f"pod {metadata['namespace']}/{metadata['name']}: {reasons}")
    if len(late) > MAX_PODS:
        lines.append(f"and {len(late) - MAX_PODS} more pods")
    if any(reason in line for line in lines for reason in PULL_FAILURES):
        lines.append("To use an image of this machine, list it in `lab.images`, with another tag than `latest`.")
    return lines


def has_ended(pod: Object) -> bool:
    """Whether a pod will never be Ready, and no successor will have its name."""
    is_replaced = is_deleting(pod) or any(owner["kind"] == "StatefulSet" for owner in owner_references_of(pod))
    return pod["status"].get("phase") in ("Succeeded", "Failed") and not is_replaced


def ending(pod: Object) -> str:
    """Return how a pod has ended."""
    status = pod["status"]
    reasons = "; ".join(filter(None, (status.get("message"), *_reasons(pod))))
    return f"pod {key_of(pod)} has ended as {status['phase']}, and will not be Ready: {reasons}"


def _reasons(pod: Object) -> Iterator[str]:
    scheduling = condition_of(pod, "PodScheduled") or {}
    if scheduling.get("status") == "False":
        yield f"{scheduling.get('reason')}: {scheduling.get('message')}"
    status = pod["status"]
    for container in (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())):
        if not container.get("ready"):
            yield f"container {container['name']} ({container['image']}): {_state(container)}"


def _state(container: Object) -> str:
    state = container.get("state", {})
    details = state.get("waiting") or state.get("terminated") or {"reason": "running, but not ready"}
    text = ": ".join(filter(None, (details.get("reason"), details.get("message"))))
    if ending := state.get("terminated") or container.get("lastState", {}).get("terminated"):
        text += f", last exit code {ending['exitCode']}"
        if ending.get("reason") == "StartError" and ending.get("message", "") not in text:  # such a container has no log
            text += f" ({ending['message']})"
    return text

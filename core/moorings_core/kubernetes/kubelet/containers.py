"""The containers of a pod, and events about them."""

from collections.abc import Iterator

from moorings_core.client.events import EventRecorder, EventType
from moorings_core.ports.objects import Object

KINDS = ("initContainers", "containers", "ephemeralContainers")


def containers_of(pod: Object) -> Iterator[Object]:
    """Yield every container of a pod: initial, regular, ephemeral."""
    for kind in KINDS:
        yield from pod["spec"].get(kind) or ()


def container_named(pod: Object, name: str) -> Object | None:
    """Return a container of a pod, or None."""
    return next((c for c in containers_of(pod) if c["name"] == name), None)


def container_event(events: EventRecorder, pod: Object, name: str, type: EventType, reason: str, message: str, *, every: float = 0) -> None:
    """Record an event about a container: clients show which one. Source: upstream's pkg/kubelet/container/ref.go."""
    kind = next((kind for kind in KINDS for c in pod["spec"].get(kind) or () if c["name"] == name), "containers")
    events.event(pod, type, reason, message, field_path=f"spec.{kind}{{{name}}}", every=every)

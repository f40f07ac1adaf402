"""Sidecar containers: init containers that keep running alongside the others. Pure. Source: KEP-753."""

from moorings_core.ports.objects import Object


def is_sidecar(container: Object) -> bool:
    """Whether an init container is one."""
    return container.get("restartPolicy") == "Always"


def sidecars(spec: Object) -> list[Object]:
    """Return those of a pod's spec."""
    return [container for container in spec.get("initContainers") or () if is_sidecar(container)]

"""The containers that a fault of pods reaches."""

from collections.abc import Sequence

from moorings_labs.lab import Lab
from moorings_labs.node import sandboxes
from moorings_labs.node.sandboxes import Container

from .processes import FaultError
from .records import FaultRecord


def running(lab: Lab, fault: FaultRecord) -> list[Container]:
    """Return those that run now; one that has restarted has another cgroup."""
    members = [container for pod in fault.pods for container in sandboxes.containers(lab.layout, pod.node, pod.uid)]
    return [container for container in members if fault.options.container in ("", container.name)]


def require(lab: Lab, fault: FaultRecord) -> None:
    """Raise FaultError unless each pod runs the container that the fault names."""
    wanted = fault.options.container
    for pod in fault.pods:
        names = sorted(container.name for container in sandboxes.containers(lab.layout, pod.node, pod.uid))
        if wanted not in names:
            raise FaultError(f"--container {wanted[:60]}: pod {pod.name} runs {', '.join(names) or 'no container'}")


def newest_by_cgroup(lab: Lab, faults: Sequence[FaultRecord]) -> dict[str, FaultRecord]:
    """Return the last of some faults that reaches each container."""
    return {container.cgroup: fault for fault in sorted(faults, key=lambda fault: fault.number) for container in running(lab, fault)}

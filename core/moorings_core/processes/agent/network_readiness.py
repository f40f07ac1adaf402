"""The pod network's part in a node's Ready condition."""

from collections.abc import Callable

from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, status_of


class NetworkReadiness:
    """Keeps a node NotReady from its boot until the pod network first serves, and while that component has failed.

    The runtime's own verdict is not enough after a boot: it only looks for a CNI configuration, which is still on the disk.
    """

    def __init__(self, is_serving: Callable[[], bool]) -> None:
        self._is_serving = is_serving
        self._has_served = False
        self._failure = ""

    def resume(self, node: Object, boot_id: str) -> None:
        """Keep a node Ready if only its agent has restarted, since its pods still have their network."""
        reported_boot_id = (status_of(node).get("nodeInfo") or {}).get("bootID")
        self._has_served = reported_boot_id == boot_id and is_ready(node)

    def set_failure(self, reason: str) -> None:
        """Record why the network component ended, or "" when it starts."""
        self._failure = reason

    def problem(self) -> str:
        """Return why the node is not Ready, or ""."""
        if self._failure:
            return f"the pod network failed: {self._failure}"
        self._has_served = self._has_served or self._is_serving()
        return "" if self._has_served else "the pod network has not started"

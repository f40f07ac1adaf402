"""The plugins with state of their own (`framework.py`), in the order in which they run."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from moorings_core.ports.objects import Object

from .framework import CycleState, Handle, Plugin, Rejection
from .node_array_types import Booleans
from .profile import Profile


class NoDevices(Plugin, CycleState):
    """Devices are not allocated to ResourceClaims: a pod that has some must not run without them."""

    name = "DynamicResources"

    def concerns(self, pod: Object) -> bool:
        """Whether a pod has ResourceClaims."""
        return bool(pod["spec"].get("resourceClaims"))

    def pre_filter(self, pod: Object, profile: Profile) -> CycleState:
        """Return the one state of all pods."""
        return self

    def filter(self, feasible: Booleans) -> Iterable[Rejection]:
        """Reject all nodes."""
        return [Rejection("cannot allocate all claims", feasible)]


PLUGINS: Sequence[Callable[[Handle], Plugin]] = (lambda _handle: NoDevices(),)

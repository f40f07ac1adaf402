"""The extension point for plugins with state of their own; `plugins.py` lists them.

Source: the interfaces of k8s.io/kube-scheduler/framework. Here a filter or score decides for all nodes at once, by their positions in the
node table, and plugins return their writes, which are stored in batches. No method may block or do I/O.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Container, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.ports.client import Write
from moorings_core.ports.objects import Key, Object

from .profiles.profile import Profile
from .state.listers import ListerOf
from .state.node_array_types import Booleans, Integers
from .state.node_info import NodeInfoTable


class Rejected(Exception):
    """A plugin rejects the pod on all nodes, or on the reserved one; the text goes into the FailedScheduling event."""


class Outdated(Exception):
    """A plugin's cached results were too good for the selected node; it has dropped them, and the decision is made again."""


class Rejection(NamedTuple):
    """Nodes that a filter rejects; resolvable: preemption could help."""

    reason: str
    nodes: Booleans
    resolvable: bool = False


class PostFilterResult(NamedTuple):
    """A part of the FailedScheduling message; with writes, these are stored in place of a preemption."""

    message: str
    writes: Sequence[Write] = ()


@dataclass(frozen=True, slots=True)
class Handle:
    """What a plugin is given."""

    lister: ListerOf
    """Only to be called while the plugin is constructed"""
    nodes: NodeInfoTable
    requeue: Callable[[Iterable[Key]], None]
    """Retry these pods, if unschedulable, after their back-off"""
    activate: Callable[[Iterable[Key]], None]
    """Retry these pods at once: unschedulable ones, those that pre_enqueue kept out, and those that wait for `is_ready`"""
    requeue_all: Callable[[], None]
    """Retry all unschedulable pods after their back-off"""


class CycleState:
    """A plugin's part in one attempt to schedule one pod. The defaults do nothing."""

    def filter(self, feasible: Booleans) -> Iterable[Rejection]:
        """Return the rejected nodes; only those in `feasible` need a look. May be called more than once; may raise Rejected."""
        return ()

    def reason(self, position: int, leaving: Container[Key]) -> str:
        """Return why a node is rejected even without the preemption victims `leaving`, or ""."""
        return ""

    def score(self, feasible: Booleans) -> Integers | None:
        """Return 0..100 for each node, or None if all are equal."""
        return None

    def post_filter(self) -> PostFilterResult | None:
        """React to a pod that fits nowhere, before preemption."""
        return None

    def confirm(self, node: str) -> None:
        """Check the selected node, where `filter` or `score` were optimistic. May raise Outdated."""

    def reserve(self, node: str) -> None:
        """Count what the pod takes on the selected node, so that the next decision sees it. May raise Rejected."""

    def unreserve(self) -> None:
        """Undo `reserve`, also one that raised: the pod won't be bound in this attempt."""

    def pre_bind(self) -> Sequence[Write]:
        """Return the writes that must be stored before the Binding is sent."""
        return ()

    def written(self, results: Sequence[Object]) -> None:
        """Take in the results of the writes of `pre_bind`, if all were stored."""

    def more_writes(self) -> Sequence[Write]:
        """Return writes that rest on those before, until there are none; `written` gets their results, too. May raise Rejected."""
        return ()

    def may_wait(self) -> bool:
        """Whether `is_ready` may hold the pod; only then is the selected node worth a write to the pod's status."""
        return True

    def wait_events(self, node: str) -> Iterable[tuple[str, str]]:
        """Return (reason, message) of the events that say why `is_ready` holds the pod."""
        return ()

    def is_ready(self) -> bool:
        """Whether the pod may be bound now; if not, it is asked again after Handle.activate. May raise Rejected."""
        return True


class Plugin(ABC):
    """A plugin, constructed once with a Handle for all profiles."""

    name = ""
    """Its name in a profile"""

    @abstractmethod
    def concerns(self, pod: Object) -> bool:
        """Whether any other method is to be called for a pod. Called for every pod, so it must be cheap."""

    def pre_enqueue(self, pod: Object) -> bool:
        """Whether the pod may be scheduled; if not, it waits without an event until Handle.activate or its own change."""
        return True

    async def prepare(self, pod: Object, profile: Profile) -> None:
        """Do ahead of `pre_filter` what would hold up the event loop; no other task runs between the two. Not called offline."""

    @abstractmethod
    def pre_filter(self, pod: Object, profile: Profile) -> CycleState:
        """Begin an attempt. May raise Rejected."""


States = Sequence[tuple[str, CycleState]]
"""(name of the plugin, its state) of one attempt"""

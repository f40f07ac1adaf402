"""The pods of each PodGroup, by how far they are. All of it follows from the API's objects, so a restart loses nothing."""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from typing import Literal

from moorings_core.base.component_helpers.pod_group import min_count, pod_group_name
from moorings_core.kubernetes.scheduler.cycles.pending_writes import PendingWrites
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_SCHEDULER
from moorings_core.kubernetes.scheduler.state.listers import Lister
from moorings_core.kubernetes.scheduler.state.pod_resources import finished
from moorings_core.ports.objects import Key, Object, is_deleting, key_of, namespace_of, status_of

Role = Literal["bound", "pending", ""]


@dataclass(slots=True, eq=False)
class Gang:
    """Each member is in one of pending, reserved, sent and bound."""

    key: Key
    group: Object | None = None
    pending: dict[Key, None] = field(default_factory=dict)
    reserved: dict[Key, PendingWrites | None] = field(default_factory=dict)
    """Assumed on a node; with its Binding once only the other members are waited for"""
    ready: int = 0
    """At least as many as the Bindings in `reserved`"""
    sent: set[Key] = field(default_factory=set)
    bound: set[Key] = field(default_factory=set)
    """On a node and not terminating, or succeeded: the last pods of a Job must not wait for those that are done"""
    has_changed: bool = False
    """Since the last attempt began a member went or was bound by another, or the PodGroup changed"""
    has_nominated: bool = True
    """Whether members may be nominated; after a restart that is not known"""
    victims: list[Key] = field(default_factory=list)
    tried: float = 0
    failure: tuple[str, str] | None = None
    """Reason and message of the last attempt, if it failed"""

    @property
    def missing(self) -> int:
        """How many more members must be bound at once; the PodGroup must exist."""
        assert self.group is not None
        return min_count(self.group) - len(self.bound) - len(self.sent)

    @property
    def size(self) -> int:
        """The number of members."""
        return len(self.pending) + len(self.reserved) + len(self.sent) + len(self.bound)

    def has(self, member: Key) -> bool:
        """Whether a pod is a member that is not bound yet."""
        return member in self.pending or member in self.reserved or member in self.sent

    def remove(self, member: Key) -> None:
        """Remove a member, wherever it is."""
        self.pending.pop(member, None)
        self.reserved.pop(member, None)
        self.sent.discard(member)
        self.bound.discard(member)

    def set_back(self, member: Key) -> None:
        """Make a member pending again that was reserved or sent."""
        if member in self.reserved or member in self.sent:
            self.remove(member)
            self.pending[member] = None


class GangMembers:
    """The gangs, kept up to date by the handlers of pods and PodGroups."""

    def __init__(
        self,
        pods: Lister,
        groups: Lister,
        schedulers: Collection[str],
        activate: Callable[[Iterable[Key]], None],
        changed: Callable[[Gang], None],
    ) -> None:
        """changed: called where the condition of a PodGroup may be out of date."""
        self.gangs: dict[Key, Gang] = {}
        self._schedulers, self._activate, self._changed = schedulers, activate, changed
        pods.on_change(self._pod_changed)
        groups.on_change(self._group_changed)

    def of(self, pod: Object) -> Gang | None:
        """Return the gang of a pod."""
        return self.gangs.get(Key(namespace_of(pod), pod_group_name(pod)))

    def wake(self, gang: Gang) -> None:
        """Have a gang decided again: any member does that for all."""
        member = next(iter(gang.reserved or gang.pending), None)
        self._activate([member] if member else ())

    def _gang(self, key: Key) -> Gang:
        return self.gangs.get(key) or self.gangs.setdefault(key, Gang(key))

    def _drop_if_empty(self, gang: Gang) -> None:
        if gang.group is None and not gang.size:
            del self.gangs[gang.key]

    def _group_changed(self, old: Object | None, new: Object | None) -> None:
        gang = self._gang(key_of(new or old or {}))
        gang.group = new
        if old is None or new is None or old["spec"] != new["spec"]:
            gang.has_changed = True
            self.wake(gang)
            if new is not None and gang.missing <= 0:
                self._activate(list(gang.pending))
        self._changed(gang)
        self._drop_if_empty(gang)

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        if not (old is not None and "schedulingGroup" in old["spec"]) and not (new is not None and "schedulingGroup" in new["spec"]):
            return
        before, now = self._role(old), self._role(new)
        is_same = old is not None and new is not None and old["metadata"].get("uid") == new["metadata"].get("uid")
        if is_same and before == now:
            return
        if old is not None and before and not (is_same and now):
            self._leave(old)
        if new is not None and now:
            self._join(new, now)

    def _role(self, pod: Object | None) -> Role:
        if pod is None or not pod_group_name(pod) or is_deleting(pod):
            return ""
        spec = pod["spec"]
        if spec.get("nodeName"):
            return "" if status_of(pod).get("phase") == "Failed" else "bound"
        is_ours = spec.get("schedulerName", DEFAULT_SCHEDULER) in self._schedulers
        return "pending" if is_ours and not spec.get("schedulingGates") and not finished(pod) else ""

    def _join(self, pod: Object, role: Role) -> None:
        key = key_of(pod)
        gang = self._gang(Key(key.namespace, pod_group_name(pod)))
        was_sent = key in gang.sent
        gang.remove(key)
        if role == "pending":
            gang.pending[key] = None
            return
        gang.bound.add(key)
        self._changed(gang)
        if not was_sent:
            gang.has_changed = True  # fewer are needed now
            self.wake(gang)
            if gang.group is not None and gang.missing == 0:
                self._activate(list(gang.pending))

    def _leave(self, pod: Object) -> None:
        if (gang := self.of(pod)) is None:
            return
        gang.remove(key_of(pod))
        gang.has_changed = True
        if gang.reserved or gang.has_nominated or (gang.group is not None and gang.size < min_count(gang.group)):
            self.wake(gang)
        self._drop_if_empty(gang)

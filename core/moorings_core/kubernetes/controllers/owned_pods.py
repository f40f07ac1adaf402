"""The pods of a DaemonSet or StatefulSet as its ledger follows them, and their adoption."""

from collections import Counter
from collections.abc import Iterator

from moorings_core.client.resources import PODS
from moorings_core.ports.objects import Key, Object, key_of, labels_of

from .controller_history import HASH
from .controller_ref import ClaimedObjects, ControllerRefManager, dependents_key, selector_of
from .framework import Result, View
from .framework.ledgers import ChangeLog, Follower

AFTER_ADOPTION = 0.5
"""Seconds until the next reconcile if no adoption brings one: the orphans were gone"""


class OwnedPods:
    """Follows the pods that an owner controls."""

    def __init__(self, manager: ControllerRefManager, owner: Object) -> None:
        self._manager, self._owner, self._selector = manager, owner, selector_of(owner)
        self._follower = Follower()
        self.unselected: dict[Key, Object] = {}
        """Those to be released"""
        self.revisions: Counter[str] = Counter()
        """How many of the others each revision has"""

    def changes(self, view: View) -> Iterator[tuple[Object | None, Object | None]]:
        """Yield (old, new) of the selected pods that have changed."""
        for old, new in self._follower.changes(view.summary(PODS, "controller", dependents_key(self._owner), ChangeLog), view):
            before = old
            if old is not None and key_of(old) in self.unselected:
                before = None
                del self.unselected[key_of(old)]
            after = new if new is not None and self._selects(new) else None
            if new is not None and after is None:
                self.unselected[key_of(new)] = new
            for pod, sign in ((before, -1), (after, 1)):
                if pod is not None:
                    self.revisions[revision_of(pod)] += sign
            if before or after:
                yield before, after

    def _selects(self, pod: Object) -> bool:
        return self._manager.belongs(self._owner, pod) and self._selector.matches(labels_of(pod))


def revision_of(pod: Object) -> str:
    """Return the label that names a pod's revision, or ""."""
    return str(labels_of(pod).get(HASH, ""))


def adoption(adopted: ClaimedObjects) -> Result | None:
    """Return the step that adopts orphans, if there are any. They count from the next reconcile on, as pods of their owner."""
    if adopted.reads or adopted.intents:
        return Result(adopted.intents, reads=adopted.reads, requeue_after=AFTER_ADOPTION)
    return None

"""The ledger of a StatefulSet: how each pod stands. Only one that has changed, or whose claim or place has, is looked at again."""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from datetime import datetime
from itertools import chain, takewhile

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.ports.objects import Object, is_deleting, labels_of, name_of, namespace_of

from . import pods
from .framework import View
from .framework.ledgers import ChangeLog, Cursor
from .intervals import Intervals
from .owned_pods import OwnedPods, revision_of
from .statefulset_claims import StatefulSetClaims
from .statefulset_pods import NAME_LABEL, NUMBERED, ordinal_of, start_of
from .tally import Tally

Member = tuple[int, str]
"""A pod's ordinal and name"""


class StatefulReplicas:
    """The pods of one set by tags; a replica has a wanted ordinal, a condemned pod has not. update: the name of the present revision."""

    def __init__(self, owned: OwnedPods, update: str) -> None:
        self.owned, self._update = owned, update
        self.pods: dict[Member, Object] = {}
        self.tally: Tally[Member] = Tally()
        self.numbers = range(0)
        """The wanted ordinals"""
        self._taken, self._holders = Intervals(), Counter[int]()
        self._claims = Cursor()
        self._stale: set[Member] = set()

    def update(self, owner: Object, view: View, now: datetime) -> None:
        """Take in what has changed, and the time that has passed."""
        claims, min_ready = StatefulSetClaims(owner, view), owner["spec"].get("minReadySeconds", 0)
        self._stale.update(chain(self._changed_pods(view), self._rescaled(owner, view), self.tally.due(now)))
        self._stale.update(self._changed_claims(owner, view))
        view.expect_work(len(self._stale))
        for member in self._stale:
            pod = self.pods.get(member)
            self.tally.put(member, () if pod is None else self._tags(member[0], pod, claims, pods.is_available(pod, min_ready, now)))
            self.tally.remind(member, now, None if pod is None else pods.until_available([pod], min_ready, now))
        self._stale = set()

    def vacant(self) -> Iterator[Member]:
        """Iterate over the wanted ordinals that have no pod."""
        return ((number, "") for gap in self._taken.gaps(self.numbers.start, self.numbers.stop) for number in gap)

    def _changed_pods(self, view: View) -> Iterator[Member]:
        for old, new in self.owned.changes(view):
            pod = new or old or {}
            yield (member := (ordinal_of(pod), name_of(pod)))
            self._holders[member[0]] += (new is not None) - (old is not None)
            if new is not None:
                self.pods[member] = new
                self._taken.add(member[0])
            else:
                del self.pods[member]
            if not self._holders[member[0]]:
                del self._holders[member[0]]
                self._taken.discard(member[0])

    def _rescaled(self, owner: Object, view: View) -> Iterator[Member]:
        before, start = self.numbers, start_of(owner)
        after = range(start, start + int(owner["spec"].get("replicas", 1)))
        view.expect_work(min(abs(after.start - before.start) + abs(after.stop - before.stop), len(self.pods)))
        self.numbers = after
        for edges in ((before.start, after.start), (before.stop, after.stop)):
            yield from self._between(*sorted(edges))

    def _between(self, start: int, stop: int) -> Iterable[Member]:
        return takewhile(lambda member: member[0] < stop, self.tally.members("pod", (start, ""))) if start < stop else ()

    def _changed_claims(self, owner: Object, view: View) -> Iterable[Member]:
        """A claim's name ends with the ordinal of its pod."""
        if not owner["spec"].get("volumeClaimTemplates"):
            return ()
        log = view.summary(PERSISTENT_VOLUME_CLAIMS, "namespace", namespace_of(owner), ChangeLog)
        view.expect_work(min(self._claims.behind(log), len(self.pods)))
        changed = self._claims.advance(log, most=len(self.pods))
        if changed is None:
            return self.pods
        numbers = {int(found[2]) for key in changed if (found := NUMBERED.fullmatch(key.name))}
        return [member for number in numbers for member in self._between(number, number + 1)]

    def _tags(self, number: int, pod: Object, claims: StatefulSetClaims, available: bool) -> Iterator[Hashable]:
        staying = not is_deleting(pod)
        role = "replica" if number in self.numbers else "condemned"
        tags = {
            "pod": True,
            "ready": pods.is_ready(pod),
            "available": available,
            ("revision", revision_of(pod)): staying,
            role: True,
            f"unavailable {role}": not (staying and available),
            f"unsettled {role}": bool(claims.settle(pod, number, condemned=role == "condemned")),
            "staying condemned": role == "condemned" and staying,
            "work": role == "replica" and _needs_work(number, pod, claims),
            "old" if available else "old and unavailable": role == "replica" and staying and revision_of(pod) != self._update,
        }
        return (tag for tag, holds in tags.items() if holds)


def _needs_work(number: int, pod: Object, claims: StatefulSetClaims) -> bool:
    if pods.is_finished(pod):
        return True
    lacks_claims = pods.phase(pod) == "Pending" and bool(claims.missing(number))
    return lacks_claims or labels_of(pod).get(NAME_LABEL) != name_of(pod)

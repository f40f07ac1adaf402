"""The summary of a Job's pods: by state and by completion index, so that a reconcile looks only at those that have just ended."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from datetime import datetime
from typing import Any

from sortedcontainers import SortedList

from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.base.values.lenient import whole_number
from moorings_core.ports.objects import Object, annotations_of, condition_of, finalizers_of, is_deleting, labels_of, name_of, uid_of

from . import job_policies, pods
from .intervals import Intervals
from .job_backoff import HeldPods, IndexTimers

TRACKING = "batch.kubernetes.io/job-tracking"
INDEX = "batch.kubernetes.io/job-completion-index"
RULES = ("completionMode", "completions", "podReplacementPolicy", "podFailurePolicy", "backoffLimitPerIndex")
"""The fields of a Job's spec that decide what a pod counts as"""


class JobPodCounts:
    """rules: the RULES of the Job's spec."""

    def __init__(self, selector: LabelSelector, rules: Object) -> None:
        self._selector, self._job = selector, {"spec": rules}
        self.indexed = rules.get("completionMode") == "Indexed"
        self.by_index = self.indexed and rules.get("backoffLimitPerIndex") is not None
        self._replace_failed_only = rules.get("podReplacementPolicy") == "Failed"
        self.pods: dict[str, dict[str, Object]] = defaultdict(dict)
        """By the states of `_states` and by name"""
        self.tracked: dict[str, Object] = {}
        """By uid"""
        self.restarts = 0
        self.ends: Any = SortedList()
        """(time, phase) of the pods that have ended"""
        self.of_index: dict[int, dict[str, Object]] = {}
        self.active_indexes, self.doubled, self.occupied, self.given_up = Intervals(), Intervals(), Intervals(), Intervals()
        self.last_failed: dict[int, Object] = {}
        """Of each index the failed pod after which no other was made"""
        self.held = HeldPods(self._job)
        """Tracked pods among these, which are not under "uncounted" meanwhile"""
        self.timers = IndexTimers()
        """An index is occupied while its timer runs"""

    def add(self, obj: Object) -> None:
        """Count a pod."""
        name, states = name_of(obj), list(self._states(obj))
        for state in states:
            self.pods[state][name] = obj
        if "unselected" in states:
            return
        if is_tracked(obj):
            self.tracked[uid_of(obj)] = obj
        self.restarts += _restarts(obj)
        if "ended" in states:
            self.ends.add((finish_time(obj), pods.phase(obj)))
        if self.indexed and (index := index_of(obj)) is not None:
            self.of_index.setdefault(index, {})[name] = obj
            self._review(index)

    def remove(self, obj: Object) -> None:
        """Take back `add`."""
        name, states = name_of(obj), list(self._states(obj))
        if self.by_index and "unselected" not in states and (index := index_of(obj)) is not None:
            self._release(index)
        for state in states:
            del self.pods[state][name]
        if "unselected" in states:
            return
        self.tracked.pop(uid_of(obj), None)
        self.restarts -= _restarts(obj)
        if "ended" in states:
            self.ends.remove((finish_time(obj), pods.phase(obj)))
        if self.indexed and (index := index_of(obj)) is not None:
            del self.of_index[index][name]
            self._review(index)

    def wake(self, now: datetime) -> None:
        """Free the indexes whose back-off is over."""
        for index in self.timers.pop_due(now):
            self._mark(index)

    def is_failed(self, pod: Object) -> bool:
        """Whether a pod will not succeed: Failed, or terminating (unless podReplacementPolicy is Failed)."""
        if pods.phase(pod) == "Failed":
            return self.has_valid_index(pod)
        out = is_deleting(pod) and pods.phase(pod) != "Succeeded" and not self._replace_failed_only
        return out and self.has_valid_index(pod)

    def has_valid_index(self, pod: Object) -> bool:
        """Whether a pod has an index that the Job has, or the Job has none."""
        if not self.indexed:
            return True
        index = index_of(pod)
        return index is not None and 0 <= index < (self._job["spec"].get("completions") or 0)

    def _states(self, pod: Object) -> Iterator[str]:
        if not self._selector.matches(labels_of(pod)):
            yield "unselected"
            return
        if pods.is_active(pod):
            yield "active"
            yield from ("ready",) if pods.is_ready(pod) else ()
            yield from () if self.has_valid_index(pod) else ("misplaced",)
            return
        if not pods.is_finished(pod):
            yield "terminating"
        if pods.is_finished(pod) or self.is_failed(pod):
            yield from ("ended", "uncounted") if is_tracked(pod) else ("ended",)
        if job_policies.verdict(self._job, pod).action == "FailJob":
            yield "fatal"

    def _review(self, index: int) -> None:
        if not self.of_index[index]:
            del self.of_index[index]
        if self.by_index:
            self._find_last_failed(index)
        self._mark(index)

    def _find_last_failed(self, index: int) -> None:
        self._release(index)
        self.timers.stop(index)
        self.last_failed.pop(index, None)
        last = max(self.of_index.get(index, {}).values(), key=lambda pod: (job_policies.before(pod), name_of(pod)), default=None)
        if last is None or pods.phase(last) != "Failed":
            return
        self.last_failed[index] = last
        if self.has_valid_index(last) and not job_policies.has_failed_for_good(self._job, last):
            self.timers.start(index, job_policies.failures_of(self._job, last), finish_time(last))
            if is_tracked(last):
                self.held.hold(index, self.pods["uncounted"].pop(name_of(last)))

    def _release(self, index: int) -> None:
        if (pod := self.held.release(index)) is not None:
            self.pods["uncounted"][name_of(pod)] = pod

    def _mark(self, index: int) -> None:
        found = self.of_index.get(index, {}).values()
        active = sum(map(pods.is_active, found))
        waits = index in self.timers or (self._replace_failed_only and any(map(is_deleting, found)))
        lost = index in self.last_failed and job_policies.has_failed_for_good(self._job, self.last_failed[index])
        marks = ((self.active_indexes, active), (self.doubled, active > 1), (self.occupied, active or waits), (self.given_up, lost))
        for indexes, holds in marks:
            if bool(holds) != (index in indexes):
                (indexes.add if holds else indexes.discard)(index)


def is_tracked(pod: Object) -> bool:
    """Whether the pod waits to be counted."""
    return TRACKING in finalizers_of(pod)


def index_of(pod: Object) -> int | None:
    """Return the completion index that a pod stands for, or None."""
    return whole_number(annotations_of(pod).get(INDEX), None)


def finish_time(pod: Object) -> str:
    """Return when a pod finished, by its containers, its Ready condition or its deletion; else its creation time."""
    ends = [
        ((status.get("state") or {}).get("terminated") or {}).get("finishedAt") or ""
        for status in pod.get("status", {}).get("containerStatuses") or ()
    ]
    if ends and all(ends):
        return str(max(ends))
    ready = condition_of(pod, "Ready") or {}
    if ready.get("status") == "False" and ready.get("lastTransitionTime"):
        return str(ready["lastTransitionTime"])
    return str(pod["metadata"].get("deletionTimestamp") or pod["metadata"].get("creationTimestamp") or "")


def _restarts(pod: Object) -> int:
    if pods.phase(pod) not in ("Running", "Pending"):
        return 0
    status = pod.get("status", {})
    every = (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ()))
    return sum(each.get("restartCount", 0) for each in every)

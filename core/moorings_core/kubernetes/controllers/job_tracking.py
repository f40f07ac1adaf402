"""Job tracking with finalizers: counts the finished pods of a Job exactly once, over crashes at any point.

Every pod carries a finalizer, so that it cannot vanish uncounted. The steps, each safe to repeat: (1) the uid of a finished pod
goes into status.uncountedTerminatedPods (an Indexed success into completedIndexes); (2) once that is stored, its finalizer is
taken off; (3) once that is stored, the uid leaves the list and the counter goes up in the same write. Source: KEP-2307.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import datetime
from itertools import chain, islice

from moorings_core.client.resources import PODS
from moorings_core.ports.objects import Object, is_deleting, labels_of, name_of, owner_references_of, uid_of

from . import job_policies, pods, writes
from .framework import Intent
from .intervals import Intervals
from .job_pod_counts import TRACKING, JobPodCounts, index_of, is_tracked

JOB_NAME = "batch.kubernetes.io/job-name"
MAX_UNCOUNTED = 500


class JobPods:
    """A Job's pods by their meaning for its status, at one moment; `write` and `release` return the next steps."""

    def __init__(self, job: Object, counts: JobPodCounts) -> None:
        self._job, self.counts, status = job, counts, job.get("status", {})
        self.indexed, self.by_index, self.last_failed = counts.indexed, counts.by_index, counts.last_failed
        self._ended = [pod for _, pod in sorted(counts.pods["uncounted"].items())]
        uncounted = status.get("uncountedTerminatedPods") or {}
        self._noted = {"succeeded": list(uncounted.get("succeeded") or ()), "failed": list(uncounted.get("failed") or ())}
        self._counted = {"succeeded": int(status.get("succeeded", 0)), "failed": int(status.get("failed", 0))}
        self._stored_indexes = parse_indexes(status.get("completedIndexes", ""))
        self.indexes = self._stored_indexes.union(self._new_indexes())
        self.failed_indexes = parse_indexes(status.get("failedIndexes") or "").union(counts.given_up).difference(self.indexes)
        self._closed = self.indexes.union(self.failed_indexes)
        self._ended += [counts.held.by_index[index] for index in self._closed.intersection(counts.held.indexes)]
        self.active = counts.pods["active"].values()
        self.ready, self.terminating = len(counts.pods["ready"]), len(counts.pods["terminating"])

    @property
    def succeeded(self) -> int:
        """Successes, counted and seen."""
        if self.indexed:
            return len(self.indexes)
        return self._counted["succeeded"] + len(self._noted["succeeded"]) + len(self._fresh(self._is_succeeded))

    @property
    def failed(self) -> int:
        """Failures, counted and seen."""
        seen = [*self._noted["failed"], *self._fresh(self._is_counted)]
        return self._counted["failed"] + len(seen) + self.counts.held.failures_beside(seen)

    def pending_indexes(self) -> Iterator[int]:
        """Iterate over the indexes that have neither ended nor an active pod, and are not in back-off."""
        not_ended = self._closed.gaps(0, self._job["spec"].get("completions") or 0)
        return chain.from_iterable(gap for each in not_ended for gap in self.counts.occupied.gaps(each.start, each.stop))

    def surplus(self, wanted: int, now: datetime) -> Sequence[Object]:
        """Return the active pods to delete: of doubled, invalid or done indexes first, then by rank, until `wanted` are left."""
        doomed = dict(self.counts.pods["misplaced"])
        for index in self.counts.doubled.union(self.indexes.intersection(self.counts.active_indexes)):
            active = [(name, pod) for name, pod in sorted(self.counts.of_index[index].items()) if pods.is_active(pod)]
            doomed.update(active if index in self.indexes else active[1:])
        too_many = len(self.active) - len(doomed) - wanted
        left = [pod for pod in self.active if name_of(pod) not in doomed] if too_many > 0 else []
        return [*(doomed[name] for name in sorted(doomed)), *pods.to_delete(left, left, max(too_many, 0), now)]

    def write(self, status: Object, target: Object | None) -> None:
        """Apply steps (1) and (3) to a new status."""
        fresh = {"succeeded": self._fresh(self._is_succeeded), "failed": self._fresh(self._fails(target), target)}
        if self.indexed:
            status["completedIndexes"] = format_indexes(self.indexes)
            if self.by_index:
                status["failedIndexes"] = format_indexes(self.failed_indexes)
            fresh["succeeded"] = []
        uncounted: Object = {}
        for kind, noted in self._noted.items():
            kept = [uid for uid in noted if uid in self.counts.tracked]
            counted = self._counted[kind] + len(noted) - len(kept)
            if self.indexed and kind == "succeeded":
                counted = len(self.indexes)
            if counted or kind in status:
                status[kind] = counted
            kept += sorted(fresh[kind])[:MAX_UNCOUNTED]
            if kept:
                uncounted[kind] = kept
        status["uncountedTerminatedPods"] = uncounted

    def release(self, job: Object, target: Object | None) -> list[Intent]:
        """Return step (2): take the finalizer off pods whose end is stored, and off those that need not be counted."""
        noted = {uid for uids in self._noted.values() for uid in uids}
        tracked = self.counts.tracked
        looked_at = tracked.values() if is_deleting(job) else self._stopped(target)
        over = [tracked[uid] for uid in sorted(noted) if uid in tracked]
        over += islice((p for p in looked_at if uid_of(p) not in noted and self._is_free(p, job, target)), MAX_UNCOUNTED)
        free = [pod for pod in over if target is not None or is_deleting(job) or not self._is_remembered(pod)]
        return [writes.without_finalizer(PODS, pod, TRACKING) for pod in free]

    def is_settled(self, job: Object) -> bool:
        """Whether no pod is going and all are counted, in what is stored."""
        return not (self.active or self.terminating or self.counts.tracked or any(self._noted.values()))

    def _is_free(self, pod: Object, job: Object, target: Object | None) -> bool:
        if self.indexed and self._is_succeeded(pod):
            return index_of(pod) in self._stored_indexes or not self.counts.has_valid_index(pod)
        if pods.is_finished(pod) and not self.counts.has_valid_index(pod):
            return True
        if pods.phase(pod) == "Failed" and not self._is_counted(pod):
            return True
        if target is not None and target["type"] == "SuccessCriteriaMet":
            return is_deleting(pod) and pods.phase(pod) != "Failed"
        return is_deleting(job) and not pods.is_finished(pod) and not self.counts.is_failed(pod)

    def _fails(self, target: Object | None) -> Callable[[Object], bool]:
        """When the Job fails, whatever it stops has failed too; when it succeeds, what it stops has not."""
        if target is not None and target["type"] == "FailureTarget":
            return lambda pod: self._is_counted(pod) or (is_deleting(pod) and not self._is_succeeded(pod))
        if target is not None:
            return lambda pod: pods.phase(pod) == "Failed" and self._is_counted(pod)
        return self._is_counted

    def _is_counted(self, pod: Object) -> bool:
        """Whether a pod's end is a failure that the Job's policy does not ignore."""
        return self.counts.is_failed(pod) and job_policies.verdict(self._job, pod).action != "Ignore"

    def _is_remembered(self, pod: Object) -> bool:
        """Whether a failed pod stays, for it alone tells how often its index has failed, until there is another or none will come."""
        index = index_of(pod)
        is_open = index not in self.indexes and index not in self.failed_indexes
        return index is not None and self.last_failed.get(index) is pod and is_open

    def _stopped(self, target: Object | None) -> Iterable[Object]:
        """Return the tracked pods that have ended; once the Job's end is known, also those that are held or being stopped."""
        if target is None:
            return [*self._ended, *self._held()] if is_deleting(self._job) else self._ended
        stopping = (pod for pod in self.counts.pods["terminating"].values() if is_tracked(pod) and not self.counts.is_failed(pod))
        return [*self._ended, *self._held(), *stopping]

    def _held(self) -> list[Object]:
        return [self.counts.held.by_index[index] for index in self.counts.held.indexes if index not in self._closed]

    def _fresh(self, test: Callable[[Object], bool], target: Object | None = None) -> list[str]:
        """The uids of tracked pods that end so and are not noted yet."""
        noted = {*self._noted["succeeded"], *self._noted["failed"]}
        uids = ((pod, uid_of(pod)) for pod in self._stopped(target))
        return [uid for pod, uid in uids if uid not in noted and test(pod)]

    def _new_indexes(self) -> Intervals:
        failed = set(self._noted["failed"])
        done = (p for p in self._ended if self.indexed and self._is_succeeded(p) and uid_of(p) not in failed)
        return Intervals(index for pod in done if (index := index_of(pod)) is not None and self.counts.has_valid_index(pod))

    @staticmethod
    def _is_succeeded(pod: Object) -> bool:
        return pods.phase(pod) == "Succeeded"


def job_name_of(pod: Object) -> str:
    """Return the name of the Job that a pod is or was of, or ""."""
    for reference in owner_references_of(pod):
        if reference.get("controller"):
            return str(reference["name"]) if reference.get("kind") == "Job" else ""
    return str(labels_of(pod).get(JOB_NAME, ""))


def parse_indexes(text: str) -> Intervals:
    """Return the numbers of "1,3-5,7"."""
    found = Intervals()
    for part in filter(None, text.split(",")):
        first, _, last = part.partition("-")
        found.add(int(first), int(last or first) + 1)
    return found


def format_indexes(indexes: Iterable[int]) -> str:
    """Return numbers as "1,3-5,7"; two in a row are written "3,4"."""
    runs = (indexes if isinstance(indexes, Intervals) else Intervals(indexes)).ranges()
    return ",".join(f"{r[0]}-{r[-1]}" if len(r) > 2 else ",".join(map(str, r)) for r in runs)

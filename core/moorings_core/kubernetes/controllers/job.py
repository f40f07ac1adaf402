"""Job: runs pods until enough of them have succeeded or too many have failed.

Each finished pod is counted exactly once, whatever crashes when (controllers/job_tracking.py). Back-off after failures is computed from the
failed pods themselves, so it survives a restart. Source of behaviour: upstream pkg/controller/job and ttlafterfinished.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from itertools import islice, takewhile

from moorings_core.client.resources import JOBS, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Create, Delete
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, condition_of, finalizers_of, is_deleting, namespace_of, owner_references_of, uid_of

from . import job_policies, pods, writes
from .controller_ref import ControllerRefManager, by_controller, dependents_key, own_key, selector_of
from .framework import Intent, LiveRead, PendingEvent, Result, View, Watch, WorkKey
from .job_backoff import MAX_DOUBLINGS, delay
from .job_pod_counts import INDEX, RULES, TRACKING, JobPodCounts, is_tracked
from .job_tracking import JobPods, job_name_of, parse_indexes
from .owned_pods import adoption

BURST = 500
INDEX_VARIABLE = "JOB_COMPLETION_INDEX"


class JobController:
    """Creates and counts the pods of Jobs, finishes Jobs, and deletes them after ttlSecondsAfterFinished."""

    name = "job-controller"

    def __init__(self) -> None:
        self._pods = ControllerRefManager(JOBS, PODS)

    def watches(self) -> Sequence[Watch]:
        """Reads jobs and pods."""
        return (Watch(JOBS, own_key), Watch(PODS, self._touched, {"controller": by_controller, "job": _by_job}))

    def _touched(self, view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        keys = self._pods.owners_of(view, old, new)
        if not (old and "finalizers" in old["metadata"]) and not (new and "finalizers" in new["metadata"]):
            return keys
        tracked = (pod for pod in (old, new) if pod is not None and is_tracked(pod))
        return [*keys, *((namespace_of(pod), job_name_of(pod)) for pod in tracked)]

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a Job. The name "" stands for tracked pods that have lost both their controller and their labels."""
        if not key[1]:
            lost = islice(view.values(PODS, "job", f"{key[0]}/"), BURST)
            return Result([writes.without_finalizer(PODS, pod, TRACKING) for pod in lost])
        job = view.get(JOBS, key[1], key[0])
        strays = self._strays(key, job, view)
        if strays.reads or job is None:
            return strays
        if job["spec"].get("managedBy") not in (None, "", "kubernetes.io/job-controller"):
            return strays
        if finished := finish_of(job):
            return _expire(job, finished, now, strays.intents)
        if first := adoption(self._pods.adopt(job, view)):
            return first
        rules = {name: job["spec"].get(name) for name in RULES}
        counts = view.summary(PODS, "controller", dependents_key(job), JobPodCounts, selector_of(job), rules)
        view.expect_work(counts.timers.count_due(now) + len(counts.pods["uncounted"]))
        counts.wake(now)
        result = _Step(job, JobPods(job, counts), view, now).result()
        released = self._pods.release(job, counts.pods["unselected"].values())
        return Result([*strays.intents, *released, *result.intents], result.events, requeue_after=result.requeue_after)

    @staticmethod
    def _strays(key: WorkKey, job: Object | None, view: View) -> Result:
        """Remove the tracking finalizer from pods of a deleted Job: they will not be counted any more."""
        uid = uid_of(job) if job else ""
        done = job is not None and finish_of(job) is not None
        name = "/".join(key)
        if view.count(PODS, "job", name) == (view.count(PODS, "job", f"{name}/{uid}") if job and not done else 0):
            return Result()
        lost = list(islice((pod for pod in view.values(PODS, "job", name) if done or not job or _owner_uid(pod) != uid), BURST))
        question = LiveRead(JOBS, key[0], key[1])
        answer = view.answers.get(question)
        if answer is None:
            return Result(reads=[question])
        if isinstance(answer, Exception) and not isinstance(answer, NotFound):
            raise answer
        live = uid_of(answer) if isinstance(answer, dict) and not finish_of(answer) else ""
        return Result([writes.without_finalizer(PODS, pod, TRACKING) for pod in lost if _owner_uid(pod) != live or not live])


class _Step:
    """One look at an unfinished Job."""

    def __init__(self, job: Object, count: JobPods, view: View, now: datetime) -> None:
        self.job, self.spec, self.count, self.view, self.now = job, job["spec"], count, view, now
        self.status: Object = dict(job.get("status", {}))
        self.intents: list[Intent] = []
        self.events: list[PendingEvent] = []
        self.again: list[float] = []

    def result(self) -> Result:
        self._start()
        target = self._target()
        if target is not None:
            self._stop(target)
        elif not is_deleting(self.job):
            self._manage()
        self.intents.extend(self.count.release(self.job, target))
        self._write(target)
        return Result(self.intents, self.events, requeue_after=min(self.again, default=None))

    @property
    def _suspended(self) -> bool:
        return bool(self.spec.get("suspend"))

    def _start(self) -> None:
        conditions_now = self.status.get("conditions") or []
        held = conditions.pick(conditions_now, "Suspended")
        if self._suspended and (held is None or held["status"] != "True"):
            self._note_suspension("True", "JobSuspended", "Suspended", "Job suspended")
            self.status.pop("startTime", None)
        elif not self._suspended and held is not None and held["status"] == "True":
            self._note_suspension("False", "JobResumed", "Resumed", "Job resumed")
            self.status["startTime"] = timestamps.stamp(self.now)
        elif not self._suspended and not self.status.get("startTime"):
            self.status["startTime"] = timestamps.stamp(self.now)

    def _note_suspension(self, status: str, reason: str, event: str, message: str) -> None:
        self._put(_condition("Suspended", reason, message, self.now, status))
        self.events.append(PendingEvent(self.job, "Normal", event, message))

    def _target(self) -> Object | None:
        """Return the interim condition, noted or new, that says how the Job is going to end."""
        conditions_now = self.status.get("conditions") or ()
        for kind in ("SuccessCriteriaMet", "FailureTarget"):
            noted = conditions.pick(conditions_now, kind)
            if noted is not None and noted["status"] == "True":
                return noted
        if fatal := self.count.counts.pods["fatal"]:
            return _condition("FailureTarget", "PodFailurePolicy", job_policies.verdict(self.job, fatal[min(fatal)]).reason, self.now)
        limit = self.spec.get("backoffLimit", 6)
        if self.count.failed > limit or self._restarted_too_often(limit):
            said = "Job has reached the specified backoff limit"
            return _condition("FailureTarget", "BackoffLimitExceeded", said, self.now)
        deadline = self.spec.get("activeDeadlineSeconds")
        if deadline is not None and not self._suspended:
            left = deadline - timestamps.since(self.status.get("startTime"), self.now)
            if left <= 0:
                said = "Job was active longer than specified deadline"
                return _condition("FailureTarget", "DeadlineExceeded", said, self.now)
            self.again.append(left)
        return self._target_of_indexes()

    def _target_of_indexes(self) -> Object | None:
        most = self.spec.get("maxFailedIndexes")
        if most is not None and len(self.count.failed_indexes) > most:
            said = "Job has exceeded the specified maximal number of failed indexes"
            return _condition("FailureTarget", "MaxFailedIndexesExceeded", said, self.now)
        rules = (self.spec.get("successPolicy") or {}).get("rules") or ()
        meant = {rule["succeededIndexes"]: parse_indexes(rule["succeededIndexes"]) for rule in rules if rule.get("succeededIndexes")}
        if said := job_policies.enough(self.job, self.count.indexes, meant):
            return _condition("SuccessCriteriaMet", "SuccessPolicy", said, self.now)
        if self._is_complete() and self.count.failed_indexes:
            return _condition("FailureTarget", "FailedIndexes", "Job has failed indexes", self.now)
        if self._is_complete():
            said = "Reached expected number of succeeded pods"
            return _condition("SuccessCriteriaMet", "CompletionsReached", said, self.now)
        return None

    def _is_complete(self) -> bool:
        completions = self.spec.get("completions")
        if completions is None:
            return self.count.succeeded > 0 and not self.count.active
        return self.count.succeeded + len(self.count.failed_indexes) >= completions and not self.count.active

    def _restarted_too_often(self, limit: int) -> bool:
        if (self.spec["template"]["spec"].get("restartPolicy")) != "OnFailure":
            return False
        restarts = self.count.counts.restarts
        return restarts > 0 if limit == 0 else restarts >= limit

    def _stop(self, target: Object) -> None:
        self._put(target)
        self._delete(islice(self.count.active, BURST))

    def _manage(self) -> None:
        active = self.count.active
        if self._suspended:
            self._delete(islice(active, BURST))
            return
        surplus = self.count.surplus(self._wanted(len(active)), self.now)
        if surplus:
            self._delete(surplus[:BURST])
            return
        waiting = self.count.terminating if self.spec.get("podReplacementPolicy") == "Failed" else 0
        missing = self._wanted(len(active)) - waiting - len(active)
        if missing <= 0:
            return
        missing = min(missing, 1 if self.view.errors else BURST)
        if self.count.by_index:
            self.intents.extend(self._create(index) for index in self._rested(missing))
            return
        if (left := self._backoff()) > 0:
            self.again.append(left)
            return
        if self.count.indexed:
            self.intents.extend(self._create(index) for index in islice(self.count.pending_indexes(), missing))
        else:
            self.intents.extend(self._create(None) for _ in range(missing))

    def _wanted(self, active: int) -> int:
        parallelism, completions = int(self.spec.get("parallelism", 1)), self.spec.get("completions")
        if completions is None:
            return active if self.count.succeeded else parallelism
        return max(min(int(completions) - self.count.succeeded - len(self.count.failed_indexes), parallelism), 0)

    def _rested(self, most: int) -> Sequence[int]:
        """Return the first indexes that may have a pod now: each waits for itself after its failures."""
        found = list(islice(self.count.pending_indexes(), most))
        if len(found) < most and (left := self.count.counts.timers.until_due(self.now)) is not None:
            self.again.append(left)
        return found

    def _backoff(self) -> float:
        """Return the seconds until a pod may replace failed ones: 10 doubling to 360 by failures since the last success."""
        ends = self.count.counts.ends
        failures = sum(1 for _ in takewhile(lambda end: end[1] != "Succeeded", islice(reversed(ends), MAX_DOUBLINGS + 1)))
        if not failures:
            return 0
        return delay(failures) - timestamps.since(ends[-1][0], self.now)

    def _create(self, index: int | None) -> Intent:
        metadata = self.job["metadata"]
        prefix = f"{metadata['name'][:52]}-" if index is None else f"{metadata['name'][:45]}-{index}-"
        pod = pods.from_template(self.spec["template"], self.job, prefix)
        pod["metadata"]["finalizers"] = [*finalizers_of(pod), TRACKING]
        if index is not None:
            _give_index(pod, index, metadata["name"])
        if index is not None and self.count.by_index:
            pod["metadata"]["annotations"] |= job_policies.counts_after(self.job, self.count.last_failed.get(index))
        done = PendingEvent(self.job, "Normal", "SuccessfulCreate", "Created pod: {name}")
        return Intent(Create(PODS, pod), done, PendingEvent(self.job, "Warning", "FailedCreate", "Error creating: {error}"))

    def _delete(self, doomed: Iterable[Object]) -> None:
        self.intents.extend(writes.delete_pod(self.job, pod) for pod in doomed)

    def _put(self, condition: Object) -> None:
        self.status["conditions"] = conditions.put(self.status.get("conditions") or (), condition)

    def _write(self, target: Object | None) -> None:
        deleted = sum(1 for intent in self.intents if isinstance(intent.write, Delete))
        self.count.write(self.status, target)
        counts = {"active": len(self.count.active), "ready": self.count.ready, "terminating": self.count.terminating}
        for name, number in counts.items():
            if number or name != "active":
                self.status[name] = number
            else:
                self.status.pop(name, None)
        noted = target is not None and condition_of(self.job, target["type"]) is not None
        if target is not None and noted and not deleted and self.count.is_settled(self.job):
            self._finish(target)
        self.intents.extend(writes.status(JOBS, self.job, self.status))

    def _finish(self, target: Object) -> None:
        """Set the final condition, once no pod is active and each has been counted."""
        complete = target["type"] == "SuccessCriteriaMet"
        self._put(_condition("Complete" if complete else "Failed", target["reason"], target["message"], self.now))
        if complete:
            self.status["completionTime"] = timestamps.stamp(self.now)
            if self.spec.get("completions") is not None and self.status.get("succeeded", 0) > self.spec["completions"]:
                said = "Too many succeeded pods running after completion count reached"
                self.events.append(PendingEvent(self.job, "Warning", "TooManySucceededPods", said))
            self.events.append(PendingEvent(self.job, "Normal", "Completed", "Job completed"))
        else:
            self.events.append(PendingEvent(self.job, "Warning", target["reason"], target["message"]))


def finish_of(job: Object) -> Object | None:
    """Return the condition Complete or Failed of a finished Job, or None."""
    for kind in ("Complete", "Failed"):
        condition = condition_of(job, kind)
        if condition is not None and condition["status"] == "True":
            return condition
    return None


def _expire(job: Object, finished: Object, now: datetime, intents: Sequence[Intent]) -> Result:
    ttl = job["spec"].get("ttlSecondsAfterFinished")
    metadata = job["metadata"]
    if ttl is None or metadata.get("deletionTimestamp"):
        return Result(intents)
    left = ttl - timestamps.since(finished.get("lastTransitionTime"), now)
    if left > 0:
        return Result(intents, requeue_after=left)
    version = metadata["resourceVersion"]  # its time to live may have been raised since it was read
    write = Delete(JOBS, metadata["namespace"], metadata["name"], uid=metadata["uid"], propagation="Foreground", version=version)
    return Result([*intents, Intent(write, ignored_errors=(NotFound,))])


def _give_index(pod: Object, index: int, job: str) -> None:
    """Set a pod's completion index in its annotation, label, hostname and environment."""
    metadata = pod["metadata"]
    metadata["labels"] = {**metadata["labels"], INDEX: str(index)}
    metadata["annotations"] = {**metadata.get("annotations", {}), INDEX: str(index)}
    source = {"fieldRef": {"apiVersion": "v1", "fieldPath": f"metadata.labels['{INDEX}']"}}
    spec = {**pod["spec"]}
    spec.setdefault("hostname", f"{job}-{index}")
    for field in ("containers", "initContainers"):
        if spec.get(field):
            spec[field] = [_with_variable(container, source) for container in spec[field]]
    pod["spec"] = spec


def _with_variable(container: Object, source: Object) -> Object:
    env = container.get("env") or []
    if any(variable.get("name") == INDEX_VARIABLE for variable in env):
        return container
    return {**container, "env": [*env, {"name": INDEX_VARIABLE, "valueFrom": source}]}


def _condition(kind: str, reason: str, message: str, now: datetime, status: str = "True") -> Object:
    when = timestamps.stamp(now)
    times = {"lastProbeTime": when, "lastTransitionTime": when}
    return {"type": kind, "status": status, **times, "reason": reason, "message": message}


def _by_job(pod: Object) -> Iterable[str]:
    """Index function: tracked pods under "namespace/Job's name", and under that with the uid of their controller."""
    if not is_tracked(pod) or (not (name := job_name_of(pod)) and _owner_uid(pod)):
        return ()
    job = f"{namespace_of(pod)}/{name}"
    return job, f"{job}/{_owner_uid(pod)}"


def _owner_uid(pod: Object) -> str:
    return next((str(r["uid"]) for r in owner_references_of(pod) if r.get("controller")), "")

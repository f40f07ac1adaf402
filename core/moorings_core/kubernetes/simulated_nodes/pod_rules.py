"""The lifecycle of pods by the rules of the cluster file: they start, run, end or restart, and are deleted."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial

from moorings_core.client.resources import PODS
from moorings_core.ports.client import Delete, Update, Write
from moorings_core.ports.objects import Object, status_of, uid_of
from moorings_core.ports.simulation import PodRule, Span
from moorings_core.ports.timestamps import unix_stamp

from . import pod_status
from .addresses import NodeAddresses
from .clock import chance, draw, unix_time
from .driver import Step

ENDED = ("Succeeded", "Failed")
DEFAULT = PodRule()
OF_JOBS = PodRule(run_for=Span(1, 1))
TERMINATED = 143
"""The exit code of a process that SIGTERM ends"""
SHORTEST_RUN = 1.0
"""Of containers that restart: each run is a write"""


class PodRules:
    """A `driver.Lifecycle` of pods. addresses: returns those of a node, by its name."""

    def __init__(self, rules: Sequence[PodRule], addresses: Callable[[str], NodeAddresses]) -> None:
        self._rules, self._addresses = rules, addresses

    def __call__(self, pod: Object, now: float) -> Step | None:
        """Return a pod's next step."""
        metadata, status = pod["metadata"], status_of(pod)
        phase, rule = status.get("phase"), self._rule(metadata)
        if "deletionTimestamp" in metadata:
            return _deletion(pod, rule, phase)
        if phase in ENDED:
            return None
        if phase != "Running" or not status.get("containerStatuses"):
            return Step("start", draw(rule.start_after, metadata["uid"], "start"), self._start)
        if _is_stale(pod):
            return Step("refresh", 0, _refresh)
        return None if rule.run_for is None else _exit(pod, rule, rule.run_for, now)

    def _rule(self, metadata: Object) -> PodRule:
        for rule in self._rules:
            if rule.namespace in ("", metadata["namespace"]) and has_labels(metadata, rule.match_labels):
                return rule
        for owner in metadata.get("ownerReferences") or ():
            if owner["kind"] == "Job":
                return OF_JOBS
        return DEFAULT

    def _start(self, pod: Object, now: float) -> Sequence[Write]:
        addresses = self._addresses(pod["spec"]["nodeName"])
        return _write(pod, pod_status.started(pod, unix_stamp(now), addresses.own, addresses.of_pod(pod)))


def has_labels(metadata: Object, wanted: Mapping[str, str]) -> bool:
    """Whether an object has all of some labels."""
    return bool(wanted.items() <= (metadata.get("labels") or {}).items())


def _is_stale(pod: Object) -> bool:
    """Whether the spec or a readiness gate has changed, or the node controller has taken the pod for unready."""
    changed = pod["status"].get("observedGeneration", 0) not in (0, pod["metadata"].get("generation", 1))
    return changed or pod_status.is_true(pod, "Ready") != pod_status.gates_are_open(pod)


def _refresh(pod: Object, now: float) -> Sequence[Write]:
    return _write(pod, pod_status.running(pod, unix_stamp(now)))


def _exit(pod: Object, rule: PodRule, run_for: Span, now: float) -> Step:
    """Return the end of the present run, counted from its start in the status: a second later at most, since that is rounded down."""
    first, policy = pod["status"]["containerStatuses"][0], pod["spec"].get("restartPolicy", "Always")
    run = (uid_of(pod), first.get("restartCount", 0))
    code = rule.exit_code if rule.failure_rate and chance(*run, "fail") < rule.failure_rate else 0
    restarts = policy == "Always" or (policy == "OnFailure" and code != 0)
    began = first.get("state", {}).get("running", {}).get("startedAt")
    passed = max(now - unix_time(began) - 1, 0) if began else 0
    left = max(draw(run_for, *run), SHORTEST_RUN if restarts else 0) - passed
    return Step(f"exit {run[1]}", left, partial(_change, pod_status.restarted if restarts else pod_status.ended, code))


def _deletion(pod: Object, rule: PodRule, phase: str | None) -> Step | None:
    """A pod that finalizers hold gets a final phase first, which a Job waits for; any other one goes in one write."""
    metadata = pod["metadata"]
    grace = metadata.get("deletionGracePeriodSeconds", 0)
    delay = min(draw(rule.stop_after, metadata["uid"], "stop"), grace) if phase == "Running" else 0
    if phase not in ENDED and metadata.get("finalizers"):
        return Step("stop", delay, partial(_change, pod_status.ended, TERMINATED))
    return Step("delete", delay, _delete) if grace or not metadata.get("finalizers") else None


def _change(status: Callable[[Object, str, int], Object], code: int, pod: Object, now: float) -> Sequence[Write]:
    return _write(pod, status(pod, unix_stamp(now), code))


def _delete(pod: Object, now: float) -> Sequence[Write]:
    metadata = pod["metadata"]
    return (Delete(PODS, metadata["namespace"], metadata["name"], uid=metadata["uid"], grace=0),)


def _write(pod: Object, status: Object) -> Sequence[Write]:
    return (Update(PODS, {**pod, "status": status}, "status"),)

"""The scheduler's latencies, which outlast its terms as the leader. Source: kube-scheduler's pkg/scheduler/metrics/metrics.go."""

import time
from collections.abc import Iterator
from typing import Literal

from moorings_core.base.monitoring.histogram import exponential_buckets
from moorings_core.base.monitoring.metrics import HistogramFamily, Metric

from .scheduling_queue import QueuedPodInfo

MAX_ATTEMPTS = 15
ATTEMPT_SECONDS = exponential_buckets(0.001, 2, 15)
POD_SECONDS = exponential_buckets(0.01, 2, 20)
_decisions = HistogramFamily("scheduler_scheduling_algorithm_duration_seconds", "Time to choose a pod's node", ATTEMPT_SECONDS)
_attempts = HistogramFamily(
    "scheduler_scheduling_attempt_duration_seconds", "Time of one attempt, with its binding", ATTEMPT_SECONDS, ("result", "profile")
)
_pods = HistogramFamily(
    "scheduler_pod_scheduling_sli_duration_seconds", "Time from a pod's arrival in the queue to its binding", POD_SECONDS, ("attempts",)
)


def observe_decision(waiting: QueuedPodInfo) -> None:
    """Note that a node was chosen, or that there is none."""
    _decisions.observe(time.monotonic() - waiting.popped)


def observe_attempt(waiting: QueuedPodInfo, result: Literal["scheduled", "unschedulable", "error"]) -> None:
    """Note the end of an attempt. The queue has only pods that name a profile, so clients can't add labels."""
    now = time.monotonic()
    _attempts.observe(now - waiting.popped, result, waiting.pod["spec"].get("schedulerName", ""))
    if result == "scheduled":
        attempts = str(waiting.attempts) if waiting.attempts < MAX_ATTEMPTS else f"{MAX_ATTEMPTS}+"
        _pods.observe(now - waiting.since, attempts)


def samples() -> Iterator[Metric]:
    """Yield those of this process."""
    for family in (_decisions, _attempts, _pods):
        yield from family.samples()

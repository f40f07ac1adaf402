"""Which Jobs fail for good if their pods are evicted. Pure.

An evicted pod counts as failed, unless a podFailurePolicy ignores it. Source: Kubernetes, "Jobs", "Handling Pod and container failures".
"""

from collections.abc import Iterable, Sequence

from moorings_core.ports.objects import Object, annotation_of, status_of, uid_of

from .pod_failure_policy import FAILURES, verdict
from .workload_health import owner_of

DEFAULT_BACKOFF_LIMIT = 6
EXIT_CODES = (137, 143)
"""Of a container that SIGKILL or SIGTERM has ended"""


def evicted_jobs(jobs: Iterable[Object], pods: Iterable[Object]) -> list[tuple[Object, list[Object]]]:
    """Return the Jobs that own some of the pods, each with those pods."""
    owned: dict[str, list[Object]] = {}
    for pod in pods:
        owned.setdefault(owner_of(pod).get("uid", ""), []).append(pod)
    return [(job, owned[uid_of(job)]) for job in jobs if uid_of(job) in owned]


def is_fatal(job: Object, pods: Sequence[Object]) -> bool:
    """Whether a Job, or one of its indexes, gets no further attempt after the eviction of some pods."""
    counted = []
    for pod in pods:
        actions = {verdict(job, _evicted(pod, code)).action for code in EXIT_CODES}
        if not actions.isdisjoint(("FailJob", "FailIndex")):
            return True
        if actions != {"Ignore"}:
            counted.append(pod)
    limit_per_index = job["spec"].get("backoffLimitPerIndex")
    if limit_per_index is not None and any(_index_failures(pod) >= limit_per_index for pod in counted):
        return True
    failures: int = status_of(job).get("failed", 0) + len(counted)
    return bool(counted) and failures > job["spec"].get("backoffLimit", DEFAULT_BACKOFF_LIMIT)


def _evicted(pod: Object, exit_code: int) -> Object:
    ended = [{"name": container["name"], "state": {"terminated": {"exitCode": exit_code}}} for container in pod["spec"]["containers"]]
    conditions = [{"type": "DisruptionTarget", "status": "True"}]
    return pod | {"status": {"phase": "Failed", "conditions": conditions, "containerStatuses": ended}}


def _index_failures(pod: Object) -> int:
    count = annotation_of(pod, FAILURES)
    return int(count) if count.isdecimal() else 0

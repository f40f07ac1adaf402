"""podFailurePolicy, successPolicy and backoffLimitPerIndex of Jobs. Pure.

Source: upstream pkg/controller/job, success_policy.go and indexed_job_utils.go.
"""

from collections.abc import Mapping

from moorings_core.base.component_helpers.pod_failure_policy import FAILURES
from moorings_core.base.component_helpers.pod_failure_policy import verdict as verdict
from moorings_core.base.values.lenient import whole_number
from moorings_core.ports.objects import Object, annotations_of

from .intervals import Intervals

IGNORED = "batch.kubernetes.io/job-index-ignored-failure-count"


def failures_of(job: Object, pod: Object) -> int:
    """Return how many pods of a failed pod's index have failed, with itself."""
    return _number(pod, FAILURES) + (verdict(job, pod).action != "Ignore")


def before(pod: Object) -> int:
    """Return how many pods of an index were there before a pod."""
    return _number(pod, FAILURES) + _number(pod, IGNORED)


def counts_after(job: Object, failed: Object | None) -> dict[str, str]:
    """Return the annotations of the pod that comes after a failed one of its index."""
    if failed is None:
        return {FAILURES: "0"}
    ignored = _number(failed, IGNORED) + (verdict(job, failed).action == "Ignore")
    return {FAILURES: str(failures_of(job, failed))} | ({IGNORED: str(ignored)} if ignored else {})


def has_failed_for_good(job: Object, pod: Object) -> bool:
    """Whether a failed pod is the last that its index gets."""
    limit = job["spec"].get("backoffLimitPerIndex")
    return limit is not None and (verdict(job, pod).action == "FailIndex" or failures_of(job, pod) > limit)


def enough(job: Object, done: Intervals, parse: Mapping[str, Intervals]) -> str:
    """Return which rule of the success policy holds, "" for none; parse: the indexes that each rule's text means."""
    for number, rule in enumerate((job["spec"].get("successPolicy") or {}).get("rules") or ()):
        text, count = rule.get("succeededIndexes"), rule.get("succeededCount")
        meant = parse[text] if text else done
        needed = len(meant) if count is None else count
        if len(done.intersection(meant)) >= needed:
            return f"Matched rules at index {number}"
    return ""


def _number(pod: Object, annotation: str) -> int:
    return whole_number(annotations_of(pod).get(annotation), 0)

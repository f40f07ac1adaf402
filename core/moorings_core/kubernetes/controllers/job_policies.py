"""podFailurePolicy, successPolicy and backoffLimitPerIndex of Jobs. Pure.

Source: upstream pkg/controller/job, pod_failure_policy.go, success_policy.go and indexed_job_utils.go.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from moorings_core.ports.objects import Object, annotations_of, condition_of, name_of, namespace_of, status_of

from .intervals import Intervals

FAILURES = "batch.kubernetes.io/job-index-failure-count"
"""The annotation of a pod: how many pods of its index failed before it"""
IGNORED = "batch.kubernetes.io/job-index-ignored-failure-count"


class Verdict(NamedTuple):
    """What follows from a failed pod: FailJob, FailIndex, Ignore or Count; why, for FailJob."""

    action: str = "Count"
    reason: str = ""


def verdict(job: Object, pod: Object) -> Verdict:
    """Return what the first rule that matches a failed pod says."""
    if status_of(pod).get("phase") != "Failed":
        return Verdict()
    for number, rule in enumerate((job["spec"].get("podFailurePolicy") or {}).get("rules") or ()):
        action = rule["action"]
        where = f"matching {action} rule at index {number}"
        name = f"{namespace_of(pod)}/{name_of(pod)}"
        if found := _exited(rule.get("onExitCodes"), pod):
            return Verdict(action, f"Container {found[0]} for pod {name} failed with exit code {found[1]} {where}")
        if kind := _has_condition(rule.get("onPodConditions") or (), pod):
            return Verdict(action, f"Pod {name} has condition {kind} {where}")
    return Verdict()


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


def _exited(wanted: Object | None, pod: Object) -> tuple[str, int] | None:
    """Return the container whose end a rule is about, with its exit code; none that went well."""
    if not wanted:
        return None
    status, only = pod["status"], wanted.get("containerName")
    for each in (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())):
        code = ((each.get("state") or {}).get("terminated") or {}).get("exitCode", 0)
        if code and only in (None, each["name"]) and (code in wanted["values"]) is (wanted["operator"] == "In"):
            return each["name"], code
    return None


def _has_condition(patterns: Sequence[Object], pod: Object) -> str:
    for pattern in patterns:
        found = condition_of(pod, pattern["type"])
        if found is not None and found["status"] == pattern.get("status", "True"):
            return str(pattern["type"])
    return ""


def _number(pod: Object, annotation: str) -> int:
    try:
        return int(annotations_of(pod).get(annotation, 0))
    except ValueError:
        return 0

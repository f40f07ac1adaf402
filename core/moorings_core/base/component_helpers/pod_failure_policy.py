"""What a Job's podFailurePolicy says about a failed pod. Pure. Source: upstream pkg/controller/job/pod_failure_policy.go."""

from collections.abc import Sequence
from typing import NamedTuple

from moorings_core.ports.objects import Object, condition_of, name_of, namespace_of, status_of

FAILURES = "batch.kubernetes.io/job-index-failure-count"
"""The annotation of a pod: how many pods of its index failed before it"""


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

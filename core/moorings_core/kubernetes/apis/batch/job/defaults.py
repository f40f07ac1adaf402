"""Defaults of Jobs."""

from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.ports.objects import Object


def job_spec(spec: Object) -> None:
    """Set the defaults of a JobSpec. `scheduling` belongs to a feature that is off by default: upstream drops it, too."""
    spec.pop("scheduling", None)
    if spec.get("completions") is None and spec.get("parallelism") is None:
        spec["completions"] = 1
    spec.setdefault("parallelism", 1)
    if "backoffLimit" not in spec:
        spec["backoffLimit"] = 2147483647 if "backoffLimitPerIndex" in spec else 6
    spec.setdefault("completionMode", "NonIndexed")
    spec.setdefault("suspend", False)
    spec.setdefault("manualSelector", False)
    set_failure_policy_defaults(spec)
    spec.setdefault("podReplacementPolicy", "TerminatingOrFailed" if spec.get("podFailurePolicy") is None else "Failed")
    template(spec.setdefault("template", {}))


def set_failure_policy_defaults(spec: Object) -> None:
    for rule in (spec.get("podFailurePolicy") or {}).get("rules") or ():
        for pattern in rule.get("onPodConditions") or ():
            pattern["status"] = pattern.get("status") or "True"


def set_defaults(obj: Object) -> None:
    job_spec(obj.setdefault("spec", {}))
    job_labels(obj)


def job_labels(obj: Object) -> None:
    """Give a Job without labels those of its template: the same ones, so that it gets those too that the server adds to the template."""
    labels = obj["spec"]["template"]["metadata"].get("labels")
    if labels and not obj["metadata"].get("labels"):
        obj["metadata"]["labels"] = labels

"""Job (batch/v1): how it is defaulted, validated and shown.

Source: the strategies of these kinds in upstream's pkg/registry, and pkg/api/job/warnings.go.
"""

import datetime

from moorings_core.base.scheme.printer_column import AGE, NAME, Column, format_age, human_duration, parse_time
from moorings_core.kubernetes.apis.batch.job import status_validation
from moorings_core.kubernetes.apis.batch.job.defaults import job_labels, set_defaults
from moorings_core.kubernetes.apis.batch.job.validation import validate, validate_update
from moorings_core.kubernetes.apis.common_columns import SELECTOR_COLUMN, container_columns, pod_spec_of
from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_template
from moorings_core.kubernetes.apis.core.workload import is_changed, warnings_about_name
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, labels_of

MANY_COMPLETIONS = 100_000
MANY_AT_ONCE = 10_000


MANY_INDEXES = (
    "In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, "
    "Kubernetes might not be able to track completedIndexes when a big number of indexes fail"
)
KEPT = (
    "child pods are preserved by default when jobs are deleted; "
    "set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning"
)


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a Job."""
    return warnings_about_name(new, old) + (warnings_about_job_spec(new["spec"], "spec") if is_changed(new, old) else [])


def warnings_about_job_spec(spec: Object, path: str) -> list[str]:
    many = (spec.get("completions") or 0) > MANY_COMPLETIONS and (spec.get("parallelism") or 0) > MANY_AT_ONCE
    found = [f"{path}: {MANY_INDEXES}"] if many and spec.get("completionMode") == "Indexed" else []
    return found + of_template(spec.get("template"), f"{path}.template")


def _job_status(job: Object, _: datetime.datetime) -> str:
    true = {c["type"] for c in job.get("status", {}).get("conditions", ()) if c["status"] == "True"}
    for kind, word in (
        ("Complete", "Complete"),
        ("Failed", "Failed"),
        ("Suspended", "Suspended"),
        ("FailureTarget", "FailureTarget"),
    ):
        if kind in true:
            return word
    return "Terminating" if "deletionTimestamp" in job["metadata"] else "Running"


def _job_completions(job: Object, _: datetime.datetime) -> str:
    wanted, done = job["spec"].get("completions"), job.get("status", {}).get("succeeded", 0)
    if wanted is not None:
        return f"{done}/{wanted}"
    parallelism = job["spec"].get("parallelism", 1)
    return f"{done}/1 of {parallelism}" if parallelism > 1 else f"{done}/1"


def _job_duration(job: Object, now: datetime.datetime) -> str:
    status = job.get("status", {})
    if not status.get("startTime"):
        return ""
    end = status.get("completionTime")
    if end is None:
        return format_age(status["startTime"], now)
    return human_duration(int((parse_time(end) - parse_time(status["startTime"])).total_seconds()))


CONTROLLER_UID = "batch.kubernetes.io/controller-uid"


def prepare_for_create(job: Object) -> None:
    _select_own_pods(job)
    job_labels(job)
    job["metadata"]["labels"] = dict(labels_of(job))


def _select_own_pods(job: Object) -> None:
    """Give a Job a selector that only its own pods match: by its uid, which no other Job ever has."""
    spec, metadata = job.setdefault("spec", {}), job["metadata"]
    if spec.get("manualSelector"):
        return
    uid, name = metadata["uid"], metadata.get("name", "")
    labels = spec.setdefault("template", {}).setdefault("metadata", {}).setdefault("labels", {})
    for prefix in ("", "batch.kubernetes.io/"):
        labels.setdefault(f"{prefix}controller-uid", uid)
        labels.setdefault(f"{prefix}job-name", name)
    selector = spec.setdefault("selector", {})
    selector.setdefault("matchLabels", {}).setdefault(CONTROLLER_UID, uid)


def prepare_for_status_update(new: Object, old: Object) -> None:
    job_labels(new)


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_create=prepare_for_create,
    prepare_for_status_update=prepare_for_status_update,
    validate=validate,
    validate_update=validate_update,
    validate_status_update=status_validation.validate_status_update,
    warnings=warnings_on_write,
    warnings_on_delete=(KEPT,),
    columns=(
        NAME,
        Column("Status", _job_status),
        Column("Completions", _job_completions),
        Column("Duration", _job_duration),
        AGE,
        *container_columns(pod_spec_of),
        SELECTOR_COLUMN,
    ),
    dropped_fields=("spec.scheduling",),
    has_generation=True,
    default_propagation="Orphan",
    update_validation="alone",
)

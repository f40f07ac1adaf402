"""Validation of CronJobs.

Source: upstream's pkg/apis/batch/validation, in its order.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported, required
from moorings_core.kubernetes.apis.batch.cronjob import schedule_validation
from moorings_core.kubernetes.apis.batch.job.validation import job_spec
from moorings_core.kubernetes.apis.core.pod.validation.scheduling import shown_selector
from moorings_core.kubernetes.apis.core.workload import validate_not_negative
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
CONCURRENCY = ("Allow", "Forbid", "Replace")
MAX_CRON_NAME_LENGTH = 52


def validate(obj: Object) -> list[FieldError]:
    spec, name = spec_of(obj), obj["metadata"].get("name", "")
    found = _when(spec)
    if spec.get("concurrencyPolicy") not in CONCURRENCY:
        policy, where = spec.get("concurrencyPolicy", ""), SPEC / "concurrencyPolicy"
        found.append(not_supported(where, policy, CONCURRENCY) if policy else required(where))
    job, path = spec_of(spec.get("jobTemplate") or {}), SPEC / "jobTemplate" / "spec"
    found += job_spec(job, path)
    if job.get("selector") is not None:
        found.append(invalid(path / "selector", shown_selector(job["selector"]), "`selector` will be auto-generated"))
    if job.get("manualSelector"):
        found.append(not_supported(path / "manualSelector", True, ("nil", "false")))
    found += validate_not_negative(spec, SPEC, "successfulJobsHistoryLimit", "failedJobsHistoryLimit")
    if len(name) > MAX_CRON_NAME_LENGTH and "resourceVersion" not in obj["metadata"]:
        found.append(invalid("metadata.name", name, f"must be no more than {MAX_CRON_NAME_LENGTH} characters"))
    return found if spec.get("schedule") else [*found, required(SPEC / "schedule")]


def _when(spec: Object) -> list[FieldError]:
    text, zone, found = spec.get("schedule", ""), spec.get("timeZone"), list[FieldError]()
    if text and (wrong := schedule_validation.complaint(text)):
        found.append(invalid(SPEC / "schedule", text, wrong))
    if "TZ" in text:
        found.append(invalid(SPEC / "schedule", text, "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"))
    found += validate_not_negative(spec, SPEC, "startingDeadlineSeconds")
    if zone == "":
        found.append(invalid(SPEC / "timeZone", zone, "timeZone must be nil or non-empty string"))
    elif zone is not None and zone.lower() == "local":
        text = "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"
        found.append(invalid(SPEC / "timeZone", zone, text))
    elif zone is not None and schedule_validation.unknown_zone(zone):
        found.append(invalid(SPEC / "timeZone", zone, f"unknown time zone {zone}"))
    return found

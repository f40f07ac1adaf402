"""CronJob (batch/v1): how it is defaulted, validated and shown.

Source: the strategies of these kinds in upstream's pkg/registry, and pkg/api/job/warnings.go.
"""

from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column, format_age, selector
from moorings_core.kubernetes.apis.batch.cronjob.validation import validate
from moorings_core.kubernetes.apis.batch.job.defaults import set_failure_policy_defaults
from moorings_core.kubernetes.apis.batch.job.strategy import warnings_about_job_spec
from moorings_core.kubernetes.apis.common_columns import container_columns, pod_spec_of
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.workload import is_changed, warnings_about_name
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object

ZONE = (
    "cannot use TZ or CRON_TZ in spec.spec.schedule, use timeZone instead, "
    "see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more details"
)


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("concurrencyPolicy", "Allow")
    spec.setdefault("suspend", False)
    spec.setdefault("successfulJobsHistoryLimit", 3)
    spec.setdefault("failedJobsHistoryLimit", 1)
    job = spec.setdefault("jobTemplate", {})
    job.setdefault("metadata", {})
    body = job.setdefault("spec", {})
    body.pop("scheduling", None)
    set_failure_policy_defaults(body)
    template(body.setdefault("template", {}))


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a CronJob. A time zone in the schedule of a new one is rejected."""
    spec = new["spec"]
    found = warnings_about_name(new, old) + (
        warnings_about_job_spec(spec["jobTemplate"]["spec"], "spec.jobTemplate.spec") if is_changed(new, old) else []
    )
    return [*found, ZONE] if old is not None and "TZ" in spec["schedule"] else found


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    warnings=warnings_on_write,
    columns=(
        NAME,
        field_column("Schedule", "spec.schedule"),
        field_column("Timezone", "spec.timeZone"),
        Column("Suspend", lambda o, _: str(bool(o["spec"].get("suspend"))).capitalize(), type="boolean"),
        Column("Active", lambda o, _: len(o.get("status", {}).get("active", ())), type="integer"),
        Column("Last Schedule", lambda o, now: format_age(t, now) if (t := o.get("status", {}).get("lastScheduleTime")) else "<none>"),
        AGE,
        *container_columns(lambda o: pod_spec_of(o["spec"]["jobTemplate"])),
        Column("Selector", lambda o, _: selector(o["spec"]["jobTemplate"]["spec"].get("selector")), priority=1),
    ),
    dropped_fields=("spec.jobTemplate.spec.scheduling",),
    has_generation=True,
)

"""PodDisruptionBudget (policy/v1): how it is defaulted, validated and shown."""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.base.scheme.validation.conditions import conditions
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.core.pod.validation.scheduling import shown_selector
from moorings_core.kubernetes.apis.core.workload import count_or_share, no_more_than_all
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of, status_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    status = obj.setdefault("status", {})
    for field in ("disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods"):
        status.setdefault(field, 0)


EVICTION = ("AlwaysAllow", "IfHealthyBudget")
_BUDGET = (("MinAvailable", "minAvailable"), ("Selector", "selector"), ("MaxUnavailable", "maxUnavailable"))


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    fields, policy = ("minAvailable", "maxUnavailable"), spec.get("unhealthyPodEvictionPolicy")
    found: list[FieldError] = []
    if all(spec.get(field) is not None for field in fields):
        shown = {name: spec.get(field) for name, field in _BUDGET} | {"UnhealthyPodEvictionPolicy": policy}
        if spec.get("selector") is not None:
            shown["Selector"] = shown_selector(spec["selector"])
        found.append(invalid(SPEC, shown, "minAvailable and maxUnavailable cannot be both set"))
    found += [e for f in fields for rule in (count_or_share, no_more_than_all) for e in rule(spec.get(f), SPEC / f)]
    found += label_selector(spec.get("selector"), SPEC / "selector")
    if policy not in (None, *EVICTION):
        found.append(not_supported(SPEC / "unhealthyPodEvictionPolicy", policy, EVICTION))
    return found


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    status, path = status_of(new), Path("status")
    found = conditions(status.get("conditions"), path / "conditions")
    counts = ((field, status.get(field) or 0) for field in ("disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods"))
    return found + [invalid(path / field, count, "must be greater than or equal to 0") for field, count in counts if count < 0]


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=lambda _: dict.fromkeys(("disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods"), 0),
    validate_name=names.path_segment,
    validate=validate,
    validate_status_update=validate_status_update,
    columns=(
        NAME,
        Column("Min Available", lambda o, _: str(o["spec"].get("minAvailable", "N/A"))),
        Column("Max Unavailable", lambda o, _: str(o["spec"].get("maxUnavailable", "N/A"))),
        field_column("Allowed Disruptions", "status.disruptionsAllowed", 0, type="integer"),
        AGE,
    ),
    has_generation=True,
    allows_unconditional_update=False,
)

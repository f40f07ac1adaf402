"""ReplicationController (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/core.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import Column, labels
from moorings_core.kubernetes.apis.common_columns import REPLICA_COLUMNS
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.replica_counts import REPLICAS, validate_counts
from moorings_core.kubernetes.apis.core.workload import (
    template_labels,
    validate_not_negative_fields,
    validate_template,
    warnings_about_replicas,
)
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("replicas", 1)
    if spec.get("template") is None:
        return
    template(spec["template"])
    labels = spec["template"]["metadata"].get("labels")
    if labels:
        spec["selector"] = spec.get("selector") or dict(labels)
        obj["metadata"]["labels"] = obj["metadata"].get("labels") or dict(labels)


def validate(obj: Object) -> list[FieldError]:
    spec, path = spec_of(obj), SPEC / "template"
    selector, template = spec.get("selector") or {}, spec.get("template")
    found = [] if selector else [required(SPEC / "selector")]
    if template is None:
        found.append(required(path))
    else:
        labels = template_labels(spec)
        if not selector.items() <= labels.items():
            text = "`selector` does not match template `labels`"
            found.append(invalid(path / "metadata" / "labels", labels or None, text))
        found += validate_template(spec, "ReplicationController")
    return found + validate_not_negative_fields(spec, "replicas", "minReadySeconds")


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a ReplicationController: upstream looks at the template that it had, not at the one that it gets."""
    return warnings_about_replicas(new, None) if old is None else warnings_about_replicas({**old, "metadata": new["metadata"]}, old)


STRATEGY = Strategy(
    set_defaults=set_defaults,
    initial_status=lambda _: {"replicas": 0},
    validate=validate,
    validate_status_update=validate_counts(REPLICAS),
    warnings=warnings_on_write,
    columns=(
        *REPLICA_COLUMNS,
        Column("Selector", lambda o, _: labels(o["spec"].get("selector")), priority=1),
    ),
    has_generation=True,
    default_propagation="Orphan",
)

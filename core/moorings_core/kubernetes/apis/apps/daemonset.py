"""DaemonSet (apps/v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry/apps.
"""

from moorings_core.base.component_helpers.annotations import TEMPLATE_GENERATION
from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, labels
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.kubernetes.apis.common_columns import SELECTOR_COLUMN, container_columns, number_column, pod_spec_of
from moorings_core.kubernetes.apis.core.pod.defaults import template
from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_template
from moorings_core.kubernetes.apis.core.replica_counts import Counts, validate_counts
from moorings_core.kubernetes.apis.core.workload import (
    COUNTS,
    count_or_share,
    go_rolling_update,
    is_zero,
    no_more_than_all,
    template_labels,
    validate_immutable_selector,
    validate_not_negative_fields,
    validate_template,
)
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, annotations_of, spec_of

SPEC = Path("spec")


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("revisionHistoryLimit", 10)
    update = spec.setdefault("updateStrategy", {})
    update.setdefault("type", "RollingUpdate")
    if update["type"] == "RollingUpdate":
        rolling = update.setdefault("rollingUpdate", {})
        rolling.setdefault("maxUnavailable", 1)
        rolling.setdefault("maxSurge", 0)
    template(spec.setdefault("template", {}))


def _daemons(spec: Object) -> list[FieldError]:
    selector = spec.get("selector")
    found = label_selector(selector, SPEC / "selector")
    labels = template_labels(spec)
    if not found and not (selector and from_label_selector(selector).matches(labels)):
        text = "`selector` does not match template `labels`"
        if selector is None or selector.get("matchLabels") or selector.get("matchExpressions"):
            found.append(invalid(SPEC / "template" / "metadata" / "labels", labels or None, text))
    if selector is not None and not selector.get("matchLabels") and not selector.get("matchExpressions"):
        found.append(invalid(SPEC / "selector", selector, "empty selector is invalid for daemonset"))
    return found + validate_template(spec, "DaemonSet") + validate_not_negative_fields(spec, "minReadySeconds")


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    found = _daemons(spec) + _daemon_update(spec.get("updateStrategy") or {}, SPEC / "updateStrategy")
    return found + validate_not_negative_fields(spec, "revisionHistoryLimit")


def _daemon_update(update: Object, path: Path) -> list[FieldError]:
    rolling = update.get("rollingUpdate")
    if update.get("type") not in ("RollingUpdate", "OnDelete"):
        shown = {"Type": update.get("type", ""), "RollingUpdate": go_rolling_update(rolling, COUNTS)}
        return [not_supported(path, shown, ("RollingUpdate", "OnDelete"))]
    if update["type"] == "OnDelete" or rolling is None:
        return []
    path, fields = path / "rollingUpdate", ("maxUnavailable", "maxSurge")
    found = [e for rule in (count_or_share, no_more_than_all) for f in fields for e in rule(rolling.get(f), path / f)]
    loss, surge = (not is_zero(rolling.get(f)) for f in fields)
    if surge and loss:
        found.append(invalid(path / "maxSurge", rolling["maxSurge"], "may not be set when maxUnavailable is non-zero"))
    if not surge and not loss:
        found.append(required(path / "maxUnavailable", "cannot be 0 when maxSurge is 0"))
    return found


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a DaemonSet, which counts its templates."""
    count, before = (annotations_of(side).get(TEMPLATE_GENERATION) for side in (new, old or new))
    return of_template(new["spec"].get("template"), "spec.template") if old is None or count != before else []


def as_decoded(daemon_set: Object) -> Object:
    """Return a DaemonSet with the annotation that stands for a field of older versions."""
    annotations = annotations_of(daemon_set)
    if TEMPLATE_GENERATION in annotations:
        return daemon_set
    return {**daemon_set, "metadata": {**daemon_set["metadata"], "annotations": {**annotations, TEMPLATE_GENERATION: "0"}}}


def prepare_for_create(daemon_set: Object) -> None:
    daemon_set["metadata"].setdefault("annotations", {}).setdefault(TEMPLATE_GENERATION, "1")


def prepare_for_update(new: Object, old: Object, subresource: str) -> None:
    """Maintain the template generation of a DaemonSet, an annotation that only the server writes."""
    annotations = {k: v for k, v in annotations_of(new).items() if k != TEMPLATE_GENERATION}
    count = int(annotations_of(old).get(TEMPLATE_GENERATION, 0))
    if new["spec"].get("template") != old["spec"].get("template"):
        count += 1
    new["metadata"]["annotations"] = annotations | {TEMPLATE_GENERATION: str(count)}


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_create=prepare_for_create,
    prepare_for_update=prepare_for_update,
    initial_status=lambda _: dict.fromkeys(("currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady"), 0),
    validate=validate,
    validate_update=validate_immutable_selector,
    validate_status_update=validate_counts(
        Counts(
            (
                "currentNumberScheduled",
                "numberMisscheduled",
                "desiredNumberScheduled",
                "numberReady",
                "observedGeneration",
                "updatedNumberScheduled",
                "numberAvailable",
                "numberUnavailable",
                "collisionCount",
            ),
            collides=True,
        )
    ),
    warnings=warnings_on_write,
    columns=(
        NAME,
        number_column("Desired", "status.desiredNumberScheduled"),
        number_column("Current", "status.currentNumberScheduled"),
        number_column("Ready", "status.numberReady"),
        number_column("Up-to-date", "status.updatedNumberScheduled"),
        number_column("Available", "status.numberAvailable"),
        Column("Node Selector", lambda o, _: labels(pod_spec_of(o).get("nodeSelector"))),
        AGE,
        *container_columns(pod_spec_of),
        SELECTOR_COLUMN,
    ),
    as_decoded=as_decoded,
    has_generation=True,
    update_validation="first",
)

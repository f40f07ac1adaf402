"""Workloads: what Deployments, ReplicaSets, StatefulSets, DaemonSets and ReplicationControllers have in common.

Source: upstream's pkg/apis/apps/validation, and the strategies in pkg/registry/apps.
"""

import re
from collections.abc import Mapping

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.kubernetes.apis.core.pod.validation.pod import template
from moorings_core.kubernetes.apis.core.pod.validation.scheduling import shown_selector
from moorings_core.kubernetes.apis.core.pod.warnings.pod import of_name, of_template
from moorings_core.ports.objects import Object, spec_of

SPEC = Path("spec")
ALWAYS = ("Always",)
IMMUTABLE = "field is immutable"
COUNTS: Mapping[str, int | None] = {"MaxUnavailable": 0, "MaxSurge": 0}
SHARE = re.compile(r"[0-9]+%")


def validate_selector_and_template(spec: Object, word: str, kind: str, wrong: str = "invalid label selector") -> list[FieldError]:
    """Validate a selector and the template that it must select; kind: whose template it is, in upstream's words."""
    selector, found = spec.get("selector"), list[FieldError]()
    if selector is None:
        found.append(required(SPEC / "selector"))
    else:
        found += (bad := label_selector(selector, SPEC / "selector"))
        if not selector.get("matchLabels") and not selector.get("matchExpressions"):
            found.append(invalid(SPEC / "selector", selector, f"empty selector is invalid for {word}"))
        if bad:
            found.append(invalid(SPEC / "selector", shown_selector(selector), wrong))
            return found + (_for_ever(spec, kind) if kind == "StatefulSet" else [])
    empty = selector is not None and not selector.get("matchLabels") and not selector.get("matchExpressions")
    labels = template_labels(spec)
    if not empty and (selector is None or not from_label_selector(selector).matches(labels)):
        text = "`selector` does not match template `labels`"
        found.append(invalid(SPEC / "template" / "metadata" / "labels", labels or None, text))
    return found + validate_template(spec, kind)


def go_rolling_update(rolling: Object | None, empty: Mapping[str, int | None]) -> Object | None:
    """Return how updates roll as upstream's own structure has it; empty: what its fields hold of themselves."""
    return rolling if rolling is None else {field: rolling.get(field[0].lower() + field[1:], value) for field, value in empty.items()}


def count_or_share(value: object, path: Path) -> list[FieldError]:
    """Validate a number of pods, or a share of them in percent."""
    if isinstance(value, str) and not SHARE.fullmatch(value):
        text = "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for"
        return [invalid(path, value, f"{text} validation is '[0-9]+%')")]
    if isinstance(value, int) and value < 0:
        return [invalid(path, value, "must be greater than or equal to 0")]
    return []


def no_more_than_all(value: object, path: Path) -> list[FieldError]:
    """Validate that a percentage of pods is at most 100%."""
    share = int(value.rstrip("%")) if isinstance(value, str) and SHARE.fullmatch(value) else 0
    return [invalid(path, value, "must not be greater than 100%")] if share > 100 else []


def is_zero(value: object) -> bool:
    """Whether a count or percentage of pods is zero; an invalid one counts as zero."""
    return not (int(value.rstrip("%")) if SHARE.fullmatch(value) else 0) if isinstance(value, str) else not value


def validate_immutable_selector(new: Object, old: Object) -> list[FieldError]:
    """Validate that a selector is unchanged: a new one would orphan pods."""
    if new["spec"].get("selector") != old["spec"].get("selector"):
        return [invalid(SPEC / "selector", new["spec"].get("selector"), IMMUTABLE)]
    return []


def validate_not_negative_fields(spec: Object, *fields: str) -> list[FieldError]:
    return validate_not_negative(spec, SPEC, *fields)


def validate_not_negative(holder: Object, path: Path, *fields: str) -> list[FieldError]:
    """Validate that numbers are not negative."""
    return [
        invalid(path / field, holder[field], "must be greater than or equal to 0")
        for field in fields
        if holder.get(field) is not None and holder[field] < 0
    ]


def template_labels(spec: Object) -> dict[str, str]:
    """Return the labels of a template, in order."""
    return dict(sorted((((spec.get("template") or {}).get("metadata") or {}).get("labels") or {}).items()))


def validate_template(spec: Object, kind: str) -> list[FieldError]:
    """Validate the template of pods that always restart."""
    return template(spec.get("template") or {}, SPEC / "template") + _for_ever(spec, kind)


def _for_ever(spec: Object, kind: str) -> list[FieldError]:
    """Return what of a template's pods lets them end."""
    pod, path, found = spec_of(spec.get("template") or {}), SPEC / "template" / "spec", list[FieldError]()
    if (policy := pod.get("restartPolicy", "Always")) != "Always":
        found.append(not_supported(path / "restartPolicy", policy, ALWAYS))
    if pod.get("activeDeadlineSeconds") is not None:
        found.append(forbidden(path / "activeDeadlineSeconds", f"activeDeadlineSeconds in {kind} is not Supported"))
    return found


def warnings_about_replicas(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a Deployment or a ReplicaSet."""
    return warnings_about_name(new, old) + (of_template(new["spec"].get("template"), "spec.template") if is_changed(new, old) else [])


def warnings_about_name(new: Object, old: Object | None) -> list[str]:
    return of_name(new, "Pod names and hostnames") if old is None else []


def is_changed(new: Object, old: Object | None) -> bool:
    return old is None or bool(new["metadata"].get("generation") != old["metadata"].get("generation"))

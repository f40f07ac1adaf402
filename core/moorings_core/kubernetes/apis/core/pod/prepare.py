"""Creation strategy of pods: what the server fills in after admission. Source: upstream's podStrategy.PrepareForCreate."""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.security_profiles import fill_app_armor
from moorings_core.kubernetes.apis.core.pod import pod_level_resources
from moorings_core.ports.objects import Object, labels_of, spec_of

KINDS = ("podAffinity", "podAntiAffinity")
HARD = "requiredDuringSchedulingIgnoredDuringExecution"
SOFT = "preferredDuringSchedulingIgnoredDuringExecution"
KEYS = {"matchLabelKeys": "In", "mismatchLabelKeys": "NotIn"}
"""Lists of labels whose values the pod itself has, with how others are to compare"""


def prepare_for_create(pod: Object) -> None:
    """Resolve matchLabelKeys and mismatchLabelKeys, and set the AppArmor profiles and default resources of the containers."""
    spec, labels = spec_of(pod), labels_of(pod)
    if spec.get("affinity"):
        spec["affinity"] = _neighbours(spec["affinity"], labels)
    if spec.get("topologySpreadConstraints"):
        spec["topologySpreadConstraints"] = [_written_out(constraint, labels) for constraint in spec["topologySpreadConstraints"]]
    fill_app_armor(pod)
    if spec.get("resources"):
        pod_level_resources.fill(spec)


def _neighbours(affinity: Object, labels: Mapping[str, str]) -> Object:
    made = dict(affinity)
    for kind in KINDS:
        terms = made.get(kind) or {}
        hard, soft = (terms.get(field) or () for field in (HARD, SOFT))
        changed: Object = {HARD: [_written_out(term, labels) for term in hard]} if hard else {}
        if soft:
            changed[SOFT] = [{**each, "podAffinityTerm": _written_out(each.get("podAffinityTerm") or {}, labels)} for each in soft]
        if changed:
            made[kind] = {**terms, **changed}
    return made


def _written_out(term: Object, labels: Mapping[str, str]) -> Object:
    """Return a term whose selector holds the pod's values of the labels that it names; without a selector it selects nothing."""
    selector = term.get("labelSelector")
    if selector is None:
        return term
    added = [_requirement(key, word, labels) for field, word in KEYS.items() for key in _known(term.get(field), labels)]
    return (
        {**term, "labelSelector": {**selector, "matchExpressions": [*(selector.get("matchExpressions") or ()), *added]}} if added else term
    )


def _known(keys: Sequence[str] | None, labels: Mapping[str, str]) -> list[str]:
    return [key for key in keys or () if key in labels]


def _requirement(key: str, operator: str, labels: Mapping[str, str]) -> Object:
    return {"key": key, "operator": operator, "values": [labels[key]]}

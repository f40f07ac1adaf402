"""Validation of a pod's scheduling constraints: affinity, topology spread and gates.

The scheduler relies on them: what is stored has the fields that it reads.
"""

from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.validation.formats import named, qualified
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector, node_selector, validate_term
from moorings_core.base.values import names
from moorings_core.ports.objects import Object

UNSATISFIABLE = ("DoNotSchedule", "ScheduleAnyway")
POLICIES = ("Honor", "Ignore")


def affinity(given: Object, path: Path) -> list[FieldError]:
    """Validate an Affinity."""
    node, where = given.get("nodeAffinity") or {}, path / "nodeAffinity"
    found: list[FieldError] = []
    hard = node.get("requiredDuringSchedulingIgnoredDuringExecution")
    if hard is not None:
        found += node_selector(hard, where / "requiredDuringSchedulingIgnoredDuringExecution")
    for i, term in enumerate(node.get("preferredDuringSchedulingIgnoredDuringExecution") or ()):
        place = (where / "preferredDuringSchedulingIgnoredDuringExecution").at(i)
        if not 1 <= term.get("weight", 0) <= 100:
            found.append(invalid(place / "weight", term.get("weight", 0), "must be in the range 1-100"))
        found += validate_term(term.get("preference") or {}, place / "preference", any_value=True)
    for kind in ("podAffinity", "podAntiAffinity"):
        found += _beside(given.get(kind) or {}, path / kind)
    return found


def _beside(given: Object, path: Path) -> list[FieldError]:
    """Validate pod affinity and anti-affinity."""
    hard, soft, found = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution", []
    for i, term in enumerate(given.get(hard) or ()):
        found += _pod_term(term, (path / hard).at(i))
    for i, term in enumerate(given.get(soft) or ()):
        place = (path / soft).at(i)
        if not 1 <= term.get("weight", 0) <= 100:
            found.append(invalid(place / "weight", term.get("weight", 0), "must be in the range 1-100"))
        found += _pod_term(term.get("podAffinityTerm") or {}, place / "podAffinityTerm")
    return found


def _pod_term(term: Object, path: Path) -> list[FieldError]:
    selector, key = term.get("labelSelector"), term.get("topologyKey", "")
    found = label_selector(selector, path / "labelSelector") + label_selector(term.get("namespaceSelector"), path / "namespaceSelector")
    for space in term.get("namespaces") or ():
        found += named(space, path / "namespace", names.label)
    found += _label_keys(term, path)
    return found + ([] if key else [required(path / "topologyKey", "can not be empty")]) + qualified(key, path / "topologyKey")


def _label_keys(term: Object, path: Path) -> list[FieldError]:
    """Validate the labels whose values a pod brings itself."""
    same, other, selector = term.get("matchLabelKeys") or (), term.get("mismatchLabelKeys") or (), term.get("labelSelector")
    found: list[FieldError] = []
    for field, keys in (("matchLabelKeys", same), ("mismatchLabelKeys", other)):
        if keys and selector is None:
            found.append(forbidden(path / field, "must not be specified when labelSelector is not set"))
        elif selector is not None:
            found += [error for i, key in enumerate(keys) for error in qualified(key, (path / field).at(i))]
    text = "exists in both matchLabelKeys and mismatchLabelKeys"
    return found + [invalid((path / "matchLabelKeys").at(i), key, text) for i, key in enumerate(same) if key in other]


def shown_selector(selector: Object) -> Object:
    """Return a LabelSelector as upstream shows it."""
    labels, expressions = selector.get("matchLabels"), selector.get("matchExpressions") or ()
    made: Object = {"matchLabels": dict(sorted(labels.items()))} if labels else {}
    shown = [{"key": e.get("key", ""), "operator": e.get("operator", ""), "values": e.get("values")} for e in expressions]
    return made | ({"matchExpressions": [{k: v for k, v in e.items() if v is not None} for e in shown]} if shown else {})


def spread(constraints: Sequence[Object], path: Path) -> list[FieldError]:
    """Validate topologySpreadConstraints."""
    found: list[FieldError] = []
    for i, constraint in enumerate(constraints):
        place, key, when = path.at(i), constraint.get("topologyKey", ""), constraint.get("whenUnsatisfiable", "")
        if constraint.get("maxSkew", 0) <= 0:
            found.append(invalid(place / "maxSkew", constraint.get("maxSkew", 0), "must be greater than zero"))
        if not key:
            found.append(required(place / "topologyKey", "can not be empty"))
        if when not in UNSATISFIABLE:
            found.append(not_supported(place / "whenUnsatisfiable", when, UNSATISFIABLE))
        if any((other.get("topologyKey", ""), other.get("whenUnsatisfiable", "")) == (key, when) for other in constraints[i + 1 :]):
            found.append(duplicate(place / "{topologyKey, whenUnsatisfiable}", f"{{{key}, {when}}}"))
        found += _least_domains(constraint, place / "minDomains")
        for field in ("nodeAffinityPolicy", "nodeTaintsPolicy"):
            if constraint.get(field) not in (None, *POLICIES):
                found.append(not_supported(place / field, constraint[field], POLICIES))
        found += _label_keys(constraint, place)
        found += label_selector(constraint.get("labelSelector"), place / "labelSelector")
    return found


def _least_domains(constraint: Object, path: Path) -> list[FieldError]:
    least, when = constraint.get("minDomains"), constraint.get("whenUnsatisfiable")
    if least is None:
        return []
    found = [] if least > 0 else [invalid(path, least, "must be greater than zero")]
    if when != "DoNotSchedule":
        found.append(invalid(path, least, f"can only use minDomains if whenUnsatisfiable=DoNotSchedule, not {when}"))
    return found


def gates(spec: Object, path: Path) -> list[FieldError]:
    """Validate the names of a pod's gates and of its group."""
    found: list[FieldError] = []
    for i, gate in enumerate(spec.get("readinessGates") or ()):
        found += qualified(gate.get("conditionType", ""), (path / "readinessGates").at(i) / "conditionType")
    seen: set[str] = set()
    for i, gate in enumerate(spec.get("schedulingGates") or ()):
        name, where = gate.get("name", ""), (path / "schedulingGates").at(i)
        found += qualified(name, where)
        if name in seen:
            found.append(duplicate(where, name))
        seen.add(name)
    return found + _group(spec.get("schedulingGroup"), path / "schedulingGroup" / "podGroupName")


def _group(group: Object | None, path: Path) -> list[FieldError]:
    if group is None:
        return []
    if (name := group.get("podGroupName")) is None:
        return [invalid(path, None, "must specify one of: `podGroupName`")]
    return [invalid(path, name, complaint) for complaint in names.complaints(names.subdomain, name)]

"""Role, ClusterRole (rbac.authorization.k8s.io/v1): how they are defaulted, validated and shown.

Source: upstream's pkg/apis/rbac/validation, and its declarative rules.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid, required
from moorings_core.base.scheme.printer_column import NAME, UNKNOWN, Column
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def validate_role(obj: Object) -> list[FieldError]:
    return _rules(obj, namespaced=True)


def validate_cluster_role(obj: Object) -> list[FieldError]:
    rules, aggregation = _rules(obj, namespaced=False), obj.get("aggregationRule")
    if aggregation is None:
        return rules
    path = Path("aggregationRule") / "clusterRoleSelectors"
    selectors = aggregation.get("clusterRoleSelectors") or ()
    found: list[FieldError] = []
    if not selectors:
        found.append(required(path, "at least one clusterRoleSelector required if aggregationRule is non-nil"))
    for i, selector in enumerate(selectors):
        if wrong := label_selector(selector, path.at(i)):
            found += [*wrong, invalid(path.at(i), None, "invalid label selector.")]
    declared = [error for error in rules if error.field.endswith(".verbs")]
    return [error for error in rules if error not in declared] + found + declared


def _rules(obj: Object, *, namespaced: bool) -> list[FieldError]:
    found: list[FieldError] = []
    declared: list[FieldError] = []
    for i, rule in enumerate(obj.get("rules") or ()):
        path, urls = Path("rules").at(i), rule.get("nonResourceURLs")
        if not rule.get("verbs"):
            declared.append(required(path / "verbs"))
        if urls and namespaced:
            found.append(invalid(path / "nonResourceURLs", urls, "namespaced rules cannot apply to non-resource URLs"))
        if urls and any(rule.get(field) for field in ("apiGroups", "resources", "resourceNames")):
            text = "rules cannot apply to both regular resources and non-resource URLs"
            found.append(invalid(path / "nonResourceURLs", urls, text))
        if not urls:
            found += [
                required(path / field, f"resource rules must supply at least one {word}")
                for field, word in (("apiGroups", "api group"), ("resources", "resource"))
                if not rule.get(field)
            ]
    return found + declared


_CREATED = Column("Created At", lambda o, _: o["metadata"].get("creationTimestamp") or UNKNOWN, type="date")


ROLE = Strategy(
    validate_name=names.path_segment,
    validate=validate_role,
    columns=(NAME, _CREATED),
    allows_create_on_update=True,
)


CLUSTER_ROLE = Strategy(
    validate_name=names.path_segment,
    validate=validate_cluster_role,
    columns=(NAME, _CREATED),
    allows_create_on_update=True,
)

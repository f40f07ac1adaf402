"""Match rules of admission policies and webhooks: which requests they are asked about.

Source: upstream's pkg/apis/admissionregistration (defaults, validation).
"""

import functools
from collections.abc import Iterable, Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported, repeats, required
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.admissionregistration.cel_expressions import Scope, check_expression
from moorings_core.ports.objects import Object

MUTABLE = ("*", "CONNECT", "CREATE", "UPDATE")
FAILURE = ("Fail", "Ignore")
MATCH = ("Equivalent", "Exact")
REINVOCATION = ("IfNeeded", "Never")
OPERATIONS = ("*", "CONNECT", "CREATE", "DELETE", "UPDATE")
SCOPES = ("*", "Cluster", "Namespaced")
MAX_MATCH_CONDITIONS = 64
STATIC = ".static.k8s.io"


def set_rule_defaults(rules: Iterable[Object] | None) -> None:
    for rule in rules or ():
        rule.setdefault("scope", "*")


def set_match_defaults(resources: Object | None) -> None:
    if resources is None:
        return
    resources.setdefault("matchPolicy", "Equivalent")
    resources.setdefault("namespaceSelector", {})
    resources.setdefault("objectSelector", {})
    for field in ("resourceRules", "excludeResourceRules"):
        set_rule_defaults(resources.get(field))


def validate_mutable_operations(constraints: Object, path: Path) -> list[FieldError]:
    operations = [o for rule in constraints.get("resourceRules") or () for o in rule.get("operations") or ()]
    return [not_supported(path / "resourceRules" / "operations", o, MUTABLE) for o in operations if o not in MUTABLE]


def validate_match_resources(resources: Object, path: Path) -> list[FieldError]:
    found: list[FieldError] = []
    if resources.get("matchPolicy") not in MATCH:
        found.append(not_supported(path / "matchPolicy", resources.get("matchPolicy"), MATCH))
    for field in ("namespaceSelector", "objectSelector"):
        found += label_selector(resources.get(field), path / field)
    for field in ("resourceRules", "excludeResourceRules"):
        for i, rule in enumerate(resources.get(field) or ()):
            here = (path / field).at(i)
            given = rule.get("resourceNames") or ()
            again = repeats(given)
            for n, name in enumerate(given):
                if problem := names.path_segment(name):
                    found.append(invalid((here / "resourceNames").at(n), name, problem))
                if n in again:
                    found.append(duplicate((here / "resourceNames").at(n), name))
            found += check_rule(rule, here)
    return found


def check_rule(rule: Object, path: Path) -> list[FieldError]:
    """Validate a rule of a webhook or policy."""
    operations = rule.get("operations") or []
    found = [] if operations else [required(path / "operations")]
    if len(operations) > 1 and "*" in operations:
        found.append(invalid(path / "operations", operations, "if '*' is present, must not specify other operations"))
    found += [not_supported((path / "operations").at(i), o, OPERATIONS) for i, o in enumerate(operations) if o not in OPERATIONS]
    for field, words in (("apiGroups", "API groups"), ("apiVersions", "API versions")):
        values = rule.get(field) or []
        if not values:
            found.append(required(path / field))
        if len(values) > 1 and "*" in values:
            found.append(invalid(path / field, values, f"if '*' is present, must not specify other {words}"))
    found += [required((path / "apiVersions").at(i)) for i, version in enumerate(rule.get("apiVersions") or ()) if not version]
    found += _resources(rule.get("resources") or [], path / "resources")
    if rule.get("scope") is not None and rule["scope"] not in SCOPES:
        found.append(not_supported(path / "scope", rule["scope"], SCOPES))
    return found


def _resources(resources: list[str], path: Path) -> list[FieldError]:
    found = [] if resources else [required(path)]
    below_all: set[str] = set()
    all_below: set[str] = set()
    for i, name in enumerate(resources):
        if not name:
            found.append(required(path.at(i)))
            continue
        plural, slash, below = name.partition("/")
        if not slash:
            continue
        if plural in below_all:
            found.append(invalid(path.at(i), name, f"if '{plural}/*' is present, must not specify {name}"))
        if below in all_below:
            found.append(invalid(path.at(i), name, f"if '*/{below}' is present, must not specify {name}"))
        below_all.update([plural] if below == "*" else [])
        all_below.update([below] if plural == "*" else [])
    if len(resources) > 1 and "*/*" in resources:
        found.append(invalid(path, resources, "if '*/*' is present, must not specify other resources"))
    if "*" in resources and any(name and "/" not in name and name != "*" for name in resources):
        found.append(invalid(path, resources, "if '*' is present, must not specify other resources without subresources"))
    return found


@functools.cache
def _scope(*, params: bool) -> Scope:
    return Scope(params=params)


def check_conditions(conditions: Sequence[Object], path: Path, *, params: bool) -> list[FieldError]:
    """Validate match conditions."""
    found: list[FieldError] = []
    if len(conditions) > MAX_MATCH_CONDITIONS:
        text = f"Too many: {len(conditions)}: must have at most {MAX_MATCH_CONDITIONS} items"
        found.append(FieldError("FieldValueTooMany", path, text))
    seen, scope = set[str](), _scope(params=params)
    for i, condition in enumerate(conditions):
        here, name = path.at(i), condition.get("name") or ""
        expression = (condition.get("expression") or "").strip()
        found += check_expression(expression, here / "expression", "bool", scope) if expression else [required(here / "expression")]
        if not name:
            found.append(required(here / "name"))
        elif problem := names.label_key(name):
            found.append(invalid(here / "name", name, problem))
        if name and name in seen:
            found.append(duplicate(here / "name", name))
        seen.add(name)
    return found


def warnings_about_static_name(new: Object, old: Object | None) -> list[str]:
    """Return the warning about a name that is reserved for static manifests; new objects with one are rejected."""
    name = new["metadata"].get("name", "")
    if old is None or not name.endswith(STATIC):
        return []
    words = f'names ending with "{STATIC}" are reserved for static manifest-based configurations and cannot be managed via the API'
    return [f"metadata.name: {words}"]

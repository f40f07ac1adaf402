"""FlowSchema (flowcontrol.apiserver.k8s.io/v1): how it is defaulted, validated and shown.

Sources: pkg/apis/flowcontrol/v1/defaults.go, kube-aggregator apiregistration/v1/defaults.go; upstream's pkg/apis/flowcontrol/validation.
"""

import datetime
from collections.abc import Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden, invalid, not_supported, required
from moorings_core.base.scheme.printer_column import AGE, NAME, Column, field_column
from moorings_core.base.scheme.validation.formats import named
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.flowcontrol.prioritylevelconfiguration import validate_status_update
from moorings_core.kubernetes.apis.strategy import ALL_METADATA, Strategy
from moorings_core.ports.objects import Object, condition_status, spec_of


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec["matchingPrecedence"] = spec.get("matchingPrecedence") or 1000


SPEC = Path("spec")
MAX_PRECEDENCE = 10_000
METHODS = ("ByNamespace", "ByUser")
VERBS = ("create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch")
SUBJECTS = (("ServiceAccount", "serviceAccount"), ("User", "user"), ("Group", "group"))
NAMESPACE_WORDS = "each member of this list must be '*' or a DNS-1123 label; "


def validate(obj: Object) -> list[FieldError]:
    spec = spec_of(obj)
    found = _precedence(spec.get("matchingPrecedence", 0), obj["metadata"].get("name", ""))
    method = spec.get("distinguisherMethod")
    if method is not None and method.get("type") not in METHODS:
        found.append(not_supported(SPEC / "distinguisherMethod" / "type", {"Type": method.get("type", "")}, METHODS))
    level, path = (spec.get("priorityLevelConfiguration") or {}).get("name", ""), SPEC / "priorityLevelConfiguration" / "name"
    found += named(level, path, names.subdomain) if level else [required(path, "must reference a priority level")]
    for i, rule in enumerate(spec.get("rules") or ()):
        found += _rule(rule, (SPEC / "rules").at(i))
    return found


def _precedence(number: int, name: str) -> list[FieldError]:
    path = SPEC / "matchingPrecedence"
    found = [] if number > 0 else [invalid(path, number, "must be a positive value")]
    if number > MAX_PRECEDENCE:
        found.append(invalid(path, number, f"must not be greater than {MAX_PRECEDENCE}"))
    if number == 1 and name != "exempt":
        found.append(invalid(path, number, "only the schema named 'exempt' may have matchingPrecedence 1"))
    return found


def _rule(rule: Object, path: Path) -> list[FieldError]:
    subjects, resources, urls = (rule.get(field) or () for field in ("subjects", "resourceRules", "nonResourceRules"))
    found = [] if subjects else [required(path / "subjects", "subjects must contain at least one value")]
    for i, subject in enumerate(subjects):
        found += _subject(subject, (path / "subjects").at(i))
    if not resources and not urls:
        found.append(required(path, "at least one of resourceRules and nonResourceRules has to be non-empty"))
    for i, resource in enumerate(resources):
        found += _resources(resource, (path / "resourceRules").at(i))
    for i, url in enumerate(urls):
        found += _urls(url, (path / "nonResourceRules").at(i))
    return found


def _subject(subject: Object, path: Path) -> list[FieldError]:
    kind, found = subject.get("kind", ""), list[FieldError]()
    own = dict(SUBJECTS).get(kind)
    if own is None:
        return [not_supported(path / "kind", kind, sorted(dict(SUBJECTS)))]
    given, where = subject.get(own), path / own
    if given is None:
        found.append(required(where, f"{own} is required when subject kind is '{kind}'"))
    elif not given.get("name"):
        found.append(required(where / "name"))
    elif kind == "ServiceAccount" and given["name"] != "*":
        found += named(given["name"], where / "name", names.subdomain)
    if given is not None and kind == "ServiceAccount":
        home = given.get("namespace", "")
        text = "must specify namespace for service account"
        found += named(home, where / "namespace", names.label) if home else [required(where / "namespace", text)]
    others = ((word, field) for word, field in SUBJECTS if field != own and subject.get(field) is not None)
    return found + [forbidden(path / field, f"{field} is forbidden when subject kind is not '{word}'") for word, field in others]


def _verbs(rule: Object, path: Path) -> list[FieldError]:
    verbs = rule.get("verbs") or ()
    if not verbs or "*" in verbs:
        return _all_or_some(verbs, path, "verbs must contain at least one value", "verbs")
    return [] if set(verbs) <= set(VERBS) else [not_supported(path, verbs, VERBS)]


def _all_or_some(values: Sequence[str], path: Path, none: str, word: str) -> list[FieldError]:
    """Validate a list: it is not empty, and "*" stands alone."""
    if not values:
        return [required(path, none)]
    return [invalid(path, values, f"if '*' is present, must not specify other {word}")] if "*" in values and len(values) > 1 else []


def _resources(rule: Object, path: Path) -> list[FieldError]:
    found = _verbs(rule, path / "verbs")
    for field, one, word in (("apiGroups", "api group", "api groups"), ("resources", "resource", "resources")):
        found += _all_or_some(rule.get(field) or (), path / field, f"resource rules must supply at least one {one}", word)
    spaces, where = rule.get("namespaces") or (), path / "namespaces"
    if "*" in spaces or (not spaces and not rule.get("clusterScope")):
        text = "resource rules that are not cluster scoped must supply at least one namespace"
        return found + _all_or_some(spaces, where, text, "namespaces")
    wrong = ((i, space, names.label(space)) for i, space in enumerate(spaces))
    return found + [invalid(where.at(i), space, NAMESPACE_WORDS + complaint) for i, space, complaint in wrong if complaint]


def _urls(rule: Object, path: Path) -> list[FieldError]:
    found, urls, where = _verbs(rule, path / "verbs"), rule.get("nonResourceURLs") or (), path / "nonResourceURLs"
    if not urls or "*" in urls:
        return found + _all_or_some(urls, where, "nonResourceURLs must contain at least one value", "non-resource URLs")
    return found + [invalid(where.at(i), url, complaint) for i, url in enumerate(urls) if (complaint := _url(url))]


def _url(url: str) -> str:
    if not url:
        return "must not be empty"
    if not url.startswith("/"):
        return "must start with slash"
    for what, word in ((" ", "white-space"), ("//", "double slash")):
        if what in url:
            return f"must not contain {word}"
    return "wildcard can only do suffix matching" if "*" in url.removesuffix("/*") else ""


def _dangling(obj: Object, _: datetime.datetime) -> str:
    return condition_status(obj, "Dangling") or "?"


STRATEGY = Strategy(
    set_defaults=set_defaults,
    validate=validate,
    validate_status_update=validate_status_update,
    columns=(
        NAME,
        field_column("PriorityLevel", "spec.priorityLevelConfiguration.name", ""),
        field_column("MatchingPrecedence", "spec.matchingPrecedence"),
        field_column("DistinguisherMethod", "spec.distinguisherMethod.type"),
        AGE,
        Column("MissingPL", _dangling),
    ),
    has_generation=True,
    kept_on_status_update=ALL_METADATA,
)

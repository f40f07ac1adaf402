"""MutatingWebhookConfiguration, ValidatingWebhookConfiguration (admissionregistration.k8s.io/v1).

Sources: upstream's admissionregistration defaults; upstream's pkg/apis/admissionregistration/validation; upstream's strategies of these
kinds, and admissionregistration's validation/warnings.go.
"""

from collections.abc import Iterator, Sequence

from moorings_core.base.scheme.field_errors import FieldError, Path, duplicate, invalid, not_supported, repeats, required
from moorings_core.base.scheme.printer_column import AGE, NAME
from moorings_core.base.scheme.validation.selectors_tolerations import label_selector
from moorings_core.base.scheme.webhook_client_config import client_config
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.admissionregistration.cel_expressions import check_amount
from moorings_core.kubernetes.apis.admissionregistration.match_rules import (
    FAILURE,
    MATCH,
    REINVOCATION,
    check_conditions,
    check_rule,
    set_rule_defaults,
    warnings_about_static_name,
)
from moorings_core.kubernetes.apis.common_columns import count_column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def set_defaults_webhooks(obj: Object) -> None:
    for webhook in obj.get("webhooks") or ():
        webhook.setdefault("failurePolicy", "Fail")
        webhook.setdefault("matchPolicy", "Equivalent")
        webhook.setdefault("namespaceSelector", {})
        webhook.setdefault("objectSelector", {})
        webhook.setdefault("timeoutSeconds", 10)
        set_rule_defaults(webhook.get("rules"))
        service = (webhook.get("clientConfig") or {}).get("service")
        if service:
            service.setdefault("port", 443)


def set_defaults_mutating_webhooks(obj: Object) -> None:
    set_defaults_webhooks(obj)
    for webhook in obj.get("webhooks") or ():
        webhook.setdefault("reinvocationPolicy", "Never")


VERSIONS = ("v1", "v1beta1")
SIDE_EFFECTS = ("None", "NoneOnDryRun")


def validate_webhook_configuration(obj: Object) -> list[FieldError]:
    webhooks = obj.get("webhooks") or ()
    conditions = [condition.get("expression") for webhook in webhooks for condition in webhook.get("matchConditions") or ()]
    if found := check_amount(conditions, "webhooks"):
        return found
    seen: set[str] = set()
    for i, webhook in enumerate(webhooks):
        path = Path("webhooks").at(i)
        found += _webhook(webhook, path) + _versions(webhook.get("admissionReviewVersions") or (), path / "admissionReviewVersions")
        name = webhook.get("name") or ""
        if name in seen:
            found.append(duplicate(path / "name", name))
        seen.update([name] if name else [])
    return found


def _webhook(webhook: Object, path: Path) -> list[FieldError]:
    found = _qualified(webhook.get("name") or "", path / "name")
    for i, rule in enumerate(webhook.get("rules") or ()):
        found += check_rule(rule, (path / "rules").at(i))
    for field, allowed in (("failurePolicy", FAILURE), ("matchPolicy", MATCH)):
        found += _one_of(webhook, field, allowed, path)
    effects = webhook.get("sideEffects")
    if effects is None:
        found.append(required(path / "sideEffects", f"must specify one of {', '.join(SIDE_EFFECTS)}"))
    elif effects not in SIDE_EFFECTS:
        found.append(not_supported(path / "sideEffects", effects, SIDE_EFFECTS))
    seconds = webhook.get("timeoutSeconds")
    if seconds is not None and not 1 <= seconds <= 30:
        found.append(invalid(path / "timeoutSeconds", seconds, "the timeout value must be between 1 and 30 seconds"))
    for field in ("namespaceSelector", "objectSelector"):
        found += label_selector(webhook.get(field), path / field)
    found += _one_of(webhook, "reinvocationPolicy", REINVOCATION, path)
    found += client_config(webhook.get("clientConfig") or {}, path / "clientConfig")
    return found + check_conditions(webhook.get("matchConditions") or (), path / "matchConditions", params=False)


def _one_of(webhook: Object, field: str, allowed: Sequence[str], path: Path) -> list[FieldError]:
    value = webhook.get(field)
    return [] if value is None or value in allowed else [not_supported(path / field, value, allowed)]


def _qualified(name: str, path: Path) -> list[FieldError]:
    if not name:
        return [required(path)]
    if problem := names.subdomain(name):
        return [invalid(path, name, problem)]
    if name.count(".") < 2:
        return [invalid(path, name, "should be a domain with at least three segments separated by dots")]
    return []


def _versions(versions: Sequence[str], path: Path) -> list[FieldError]:
    if not versions:
        return [required(path, f"must specify one of {', '.join(VERSIONS)}")]
    found: list[FieldError] = []
    again = repeats(versions)
    for i, version in enumerate(versions):
        if i in again:
            found.append(invalid(path.at(i), version, "duplicate version"))
        elif problem := names.label_1035(version):
            found.append(invalid(path.at(i), version, problem))
    if not set(versions) & set(VERSIONS):
        found.append(invalid(path, list(versions), f"must include at least one of {', '.join(VERSIONS)}"))
    return found


REVIEWS = {
    ("authentication.k8s.io", "selfsubjectreviews"),
    ("authentication.k8s.io", "tokenreviews"),
    ("authorization.k8s.io", "localsubjectaccessreviews"),
    ("authorization.k8s.io", "selfsubjectaccessreviews"),
    ("authorization.k8s.io", "selfsubjectrulesreviews"),
    ("authorization.k8s.io", "subjectaccessreviews"),
}
"""Resources that are never sent to webhooks: a cluster depends on their answers"""


def warnings_about_webhooks(new: Object, old: Object | None) -> list[str]:
    """Return warnings about webhook rules for resources that are never sent to webhooks."""
    said = warnings_about_static_name(new, old)
    for i, webhook in enumerate(new.get("webhooks") or ()):
        for j, rule in enumerate(webhook.get("rules") or ()):
            where = (Path("webhooks").at(i) / "rules").at(j)
            said += [f"{where}: {name} is excluded from admission webhooks; this rule will have no effect" for name in _excluded(rule)]
    return said


def _excluded(rule: Object) -> Iterator[str]:
    groups, resources = rule.get("apiGroups") or (), rule.get("resources") or ()
    if "*" in groups or "*" in resources:
        return
    for group in dict.fromkeys(groups):
        for resource in dict.fromkeys(resources):
            if (group, resource) in REVIEWS:
                yield f"{resource}.{group}"


_HOOKS = (NAME, count_column("Webhooks", "webhooks", kind="integer"), AGE)


MUTATING_WEBHOOK_CONFIGURATION = Strategy(
    set_defaults=set_defaults_mutating_webhooks,
    validate=validate_webhook_configuration,
    warnings=warnings_about_webhooks,
    columns=_HOOKS,
    has_generation=True,
    allows_unconditional_update=False,
)


VALIDATING_WEBHOOK_CONFIGURATION = Strategy(
    set_defaults=set_defaults_webhooks,
    validate=validate_webhook_configuration,
    warnings=warnings_about_webhooks,
    columns=_HOOKS,
    has_generation=True,
    allows_unconditional_update=False,
)

"""Audit policy: the first matching rule sets a request's level. Source: apiserver pkg/audit/policy/checker.go."""

from dataclasses import dataclass

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.config.audit_policy import METADATA, NOTHING, STAGES, GroupResources, Policy, Rule
from moorings_core.kubernetes.api.access.attributes import Attributes

MAX_CACHED_DECISIONS = 4096
NEVER_CONTENT = {
    ("", "secrets"),
    ("", "configmaps"),
    ("", "serviceaccounts/token"),
    ("authentication.k8s.io", "tokenreviews"),
}
"""Resources whose content is never recorded, whatever the policy: it is, or may contain, credentials"""


def is_confidential(asked: Attributes) -> bool:
    """Whether a request is about objects whose content is never recorded."""
    return (asked.group, asked.plural) in NEVER_CONTENT or (asked.group, asked.resource) in NEVER_CONTENT


def fits(rule: Rule, asked: Attributes) -> bool:
    """Whether a rule matches a request."""
    user = asked.user
    if (rule.users and user.name not in rule.users) or (rule.groups and not set(rule.groups) & set(user.groups)):
        return False
    if rule.verbs and asked.verb not in rule.verbs:
        return False
    if rule.namespaces or rule.resources:
        if asked.path or (rule.namespaces and asked.namespace not in rule.namespaces):
            return False
        return not rule.resources or any(_includes(resources, asked) for resources in rule.resources)
    return not rule.urls or any(_is_url(url, asked.path) for url in rule.urls)


@dataclass(frozen=True, slots=True)
class RequestAuditConfig:
    """The level and the stages at which a request is recorded."""

    level: int
    stages: frozenset[str]
    managed_fields: bool


class PolicyRuleEvaluator:
    """Decides by a policy how requests are recorded."""

    def __init__(self, policy: Policy) -> None:
        self._policy = policy
        self._names_count = any(resources.names for rule in policy.rules for resources in rule.resources)
        self._kept = BoundedCache[tuple[object, ...], RequestAuditConfig | None](MAX_CACHED_DECISIONS)

    def audit_config(self, asked: Attributes) -> RequestAuditConfig | None:
        """Return how a request is recorded, None for not at all. Decisions are cached."""
        name = asked.name if self._names_count else ""
        key = (
            asked.user.name,
            asked.user.groups,
            asked.verb,
            asked.group,
            asked.plural,
            asked.subresource,
            asked.namespace,
            name,
            asked.path,
        )
        try:
            return self._kept[key]
        except KeyError:
            pass
        found = self._kept[key] = self._wanted(asked)
        return found

    def _wanted(self, asked: Attributes) -> RequestAuditConfig | None:
        rule = next((rule for rule in self._policy.rules if fits(rule, asked)), None)
        if rule is None or rule.level == NOTHING:
            return None
        level = min(rule.level, METADATA) if is_confidential(asked) else rule.level
        omitted = self._policy.omit_managed_fields if rule.omit_managed_fields is None else rule.omit_managed_fields
        return RequestAuditConfig(level, frozenset(STAGES) - {*self._policy.omit_stages, *rule.omit_stages}, not omitted)


def default_policy() -> Policy:
    """Return the policy of a cluster that configures none: metadata of all requests but the cluster's own routine ones.

    Of nodes' reads only those of Secrets and tokens are recorded: they reveal the use of a stolen node certificate.
    """
    health = ("/healthz*", "/livez*", "/readyz*", "/version*", "/metrics", "/openapi*", "/api", "/api/*", "/apis", "/apis/*")
    beat = (
        GroupResources("coordination.k8s.io", ("leases",)),
        GroupResources("", ("events",)),
        GroupResources("events.k8s.io", ("events",)),
    )
    agents = (GroupResources("", ("nodes/status", "pods/status")),)
    opening = (GroupResources("", ("secrets", "serviceaccounts/token")),)
    rules = (
        Rule(NOTHING, urls=health),
        Rule(NOTHING, resources=beat),
        Rule(METADATA, groups=("system:nodes",), resources=opening),
        Rule(NOTHING, groups=("system:nodes",), verbs=("get", "list", "watch")),
        Rule(NOTHING, groups=("system:nodes",), resources=agents),
        Rule(METADATA),
    )
    return Policy(rules, ("RequestReceived",))


def _includes(resources: GroupResources, asked: Attributes) -> bool:
    """Whether a request is for one of these resources."""
    if resources.group not in ("*", asked.group):
        return False
    if not resources.resources:
        return True
    return (not resources.names or asked.name in resources.names) and any(_is(r, asked) for r in resources.resources)


def _is(resource: str, asked: Attributes) -> bool:
    if resource in ("*", asked.resource):
        return True
    plural, _, subresource = resource.partition("/")
    return (plural == "*" and bool(asked.subresource) and subresource == asked.subresource) or (
        subresource == "*" and plural == asked.plural
    )


def _is_url(url: str, path: str) -> bool:
    return bool(path) and (url in ("*", path) or (url.endswith("*") and path.startswith(url.rstrip("*"))))

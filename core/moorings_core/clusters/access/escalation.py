"""Follows RBAC from the service accounts that a holder can act as to the credentials of administrators. Pure.

Whoever can get one account's token in a namespace can get them all, and can create an account that a binding names in advance.
Source: "Role Based Access Control Good Practices" in Kubernetes' documentation, the section on privilege escalation.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from moorings_core.kubernetes.api.access import policy_rules, rbac
from moorings_core.kubernetes.api.access.attributes import RBAC
from moorings_core.kubernetes.api.access.policy_rules import PolicyRule
from moorings_core.kubernetes.api.access.service_account_tokens import account_user
from moorings_core.kubernetes.api.authentication import AUTHENTICATED
from moorings_core.ports.objects import Key, Object, key_of, namespace_of

from .objects import ALL_NAMESPACES, NAMESPACE

PRIVILEGED_SCOPES = {ALL_NAMESPACES: "all namespaces", NAMESPACE: NAMESPACE, "kube-system": "kube-system"}
READS = ("get", "list", "watch")
WRITES = ("create", "update", "patch")
CONNECTS = ("get", "create")


@dataclass(frozen=True, slots=True)
class Power:
    """Any of some verbs on any of some resources, as rules name them."""

    verbs: Sequence[str]
    group: str
    resources: Sequence[str]

    def given_by(self, rule: PolicyRule) -> Iterator[str]:
        """Yield what a rule allows of it, such as "get secrets". A limit to some names is no protection."""
        for resource in self.resources:
            plural, _, subresource = resource.partition("/")
            if rule.concerns(self.group, plural, subresource):
                yield from (f"{verb} {resource}" for verb in self.verbs if not rule.verbs.isdisjoint((verb, policy_rules.ALL)))


OVER_A_NAMESPACE = (
    Power((*READS, *WRITES), "", ("secrets",)),
    Power(("create",), "", ("serviceaccounts/token",)),
    Power(("impersonate",), "", ("serviceaccounts",)),
    Power(("impersonate:serviceaccount",), "authentication.k8s.io", ("serviceaccounts",)),
    Power(CONNECTS, "", ("pods/exec", "pods/attach")),
    Power(WRITES, "", ("pods", "pods/ephemeralcontainers", "replicationcontrollers")),
    Power(WRITES, "apps", ("deployments", "daemonsets", "statefulsets", "replicasets")),
    Power(WRITES, "batch", ("jobs", "cronjobs")),
    Power(("bind", "escalate"), RBAC, ("roles", "clusterroles")),
)
"""Each yields the Secrets or the accounts' tokens of the namespace in which it is given"""
OVER_THE_CLUSTER = (
    Power(CONNECTS, "", ("nodes/proxy",)),
    Power(("impersonate",), "", ("users", "groups")),
    Power(("impersonate:user-info",), "authentication.k8s.io", ("users", "groups")),
    Power(("impersonate:arbitrary-node", "impersonate:associated-node"), "authentication.k8s.io", ("nodes",)),
    Power(("update", "patch"), "", ("namespaces",)),
    Power(("create",), "", ("persistentvolumes",)),
    Power(("update", "patch"), "certificates.k8s.io", ("certificatesigningrequests/approval",)),
    Power(WRITES, "admissionregistration.k8s.io", ("mutatingwebhookconfigurations", "validatingwebhookconfigurations")),
    Power(WRITES, "admissionregistration.k8s.io", ("mutatingadmissionpolicies",)),
)
"""They count only in a ClusterRoleBinding"""


@dataclass(frozen=True, slots=True)
class Step:
    """An account's power over a namespace, or over ALL_NAMESPACES."""

    account: str
    action: str
    scope: str

    def __str__(self) -> str:
        return f"{self.account} may {self.action} in {PRIVILEGED_SCOPES.get(self.scope, self.scope)}"


class RbacGraph:
    """A cluster's roles and bindings, those of namespaces and of the cluster together."""

    def __init__(self, roles: Iterable[Object], bindings: Iterable[Object]) -> None:
        self._rules = {key_of(role): policy_rules.parse(role.get("rules")) for role in roles}
        self._powerful = [(binding, action) for binding in bindings if (action := self._power_of(binding))]

    def reached_from(self, namespace: str, *, controls_accounts: bool) -> dict[str, list[Step]]:
        """Return the scopes that an account of a namespace gets control of, each with the shortest way there.

        controls_accounts: its user can act as any account there. Otherwise it has only the rights that all of them share.
        """
        ways: dict[str, list[Step]] = {}
        for step in self._steps(namespace, controls_accounts=controls_accounts):
            ways.setdefault(step.scope, [step])
        queue = list(ways)
        for scope in queue:
            for step in self._steps(scope, controls_accounts=True):
                if step.scope not in ways:
                    ways[step.scope] = [*ways[scope], step]
                    queue.append(step.scope)
        return ways

    def _steps(self, namespace: str, *, controls_accounts: bool) -> Iterator[Step]:
        prefix, groups = account_user(namespace, "")
        for binding, action in self._powerful:
            for kind, name, scope in rbac.subjects(binding):
                if kind == "Group" and name in (*groups, AUTHENTICATED):
                    yield Step(f"the group {name}", action, scope or ALL_NAMESPACES)
                elif kind == "User" and controls_accounts and name.startswith(prefix):
                    yield Step(f"the account {namespace}/{name.removeprefix(prefix)}", action, scope or ALL_NAMESPACES)

    def _power_of(self, binding: Object) -> str:
        namespace = namespace_of(binding)
        reference = binding["roleRef"]
        rules = self._rules.get(Key(namespace if reference["kind"] == "Role" else "", reference["name"]), ())
        powers = OVER_A_NAMESPACE if namespace else (*OVER_A_NAMESPACE, *OVER_THE_CLUSTER)
        return next((action for power in powers for rule in rules for action in power.given_by(rule)), "")

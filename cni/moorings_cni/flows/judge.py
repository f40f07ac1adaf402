"""Says which policies decided on a flow, and whether audited policies would have dropped it. The verdict itself is the kernel's."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Generic, NamedTuple, TypeVar

from moorings_cni.network_policy.audit import is_audited
from moorings_cni.network_policy.cluster_model import ClusterPolicy, cluster_policy_of
from moorings_cni.network_policy.model import EGRESS, Policy, policy_of
from moorings_cni.network_policy.nftables_enforcer import PolicyEnforcer
from moorings_cni.network_policy.size_limits import within_limits
from moorings_cni.network_policy.trace_verdict import ClusterRules, Endpoint, Verdict, evaluate
from moorings_core.ports import flows
from moorings_core.ports.objects import Key, Object, key_of

from .directory import Directory

Parsed = TypeVar("Parsed")
UNEXPLAINED = {
    "allowed": "the policies deny it now, but did not when it passed",
    "dropped": "the policies allow it now, but were not in force yet or are too large for this node",
}


class Question(NamedTuple):
    """One direction of a connection. is_with_node: the other end is the pod's own node."""

    direction: str
    source: Endpoint
    target: Endpoint
    protocol: str
    port: int
    is_with_node: bool


class Decision(NamedTuple):
    """The fields of a flow that depend on policies."""

    verdict: flows.Verdict
    policies: list[str]
    reason: str


class _Rules(NamedTuple):
    namespaced: list[Policy]
    cluster: list[ClusterPolicy]


class _Parser(Generic[Parsed]):
    """Parses each version of an object once."""

    def __init__(self, parse: Callable[[Object], Parsed]) -> None:
        self._parse = parse
        self._known: dict[Key, tuple[Object, Parsed]] = {}

    def parse(self, objects: Iterable[Object], *, with_audited: bool) -> list[Parsed]:
        wanted = {key_of(obj): obj for obj in objects if with_audited or not is_audited(obj)}
        for key, obj in wanted.items():
            if key not in self._known or self._known[key][0] is not obj:
                self._known[key] = (obj, self._parse(obj))
        return [self._known[key][1] for key in wanted]

    def keep(self, keys: Iterable[Key]) -> None:
        self._known = {key: self._known[key] for key in keys if key in self._known}


class Judge:
    """Evaluates the policies that the enforcer watches."""

    def __init__(self, enforcer: PolicyEnforcer, directory: Directory) -> None:
        self._enforcer = enforcer
        self._directory = directory
        self._policies = enforcer.informers[0]
        self._namespaced = _Parser(policy_of)
        self._cluster = _Parser(cluster_policy_of)
        self._objects: list[Object] = []
        self._rules: dict[tuple[str, bool], _Rules] = {}

    def refresh(self) -> None:
        """Use the present policies from now on."""
        objects = [*self._policies.items.values(), *self._enforcer.cluster_policies.items.values()]
        if objects != self._objects:
            self._objects = objects
            self._rules = {}
            self._namespaced.keep(self._policies.items)
            self._cluster.keep(self._enforcer.cluster_policies.items)

    def decide(self, verdict: flows.Verdict, question: Question) -> Decision:
        """Explain what the kernel did."""
        subject = question.source if question.direction == EGRESS else question.target
        if subject.pod is None:
            return Decision(verdict, [], "the API does not have this pod")
        in_force, all_rules = (self._rules_of(subject.pod.key.namespace, with_audited) for with_audited in (False, True))
        enforced = self._evaluate(question, in_force)
        if enforced.allowed != (verdict == "allowed"):
            return Decision(verdict, [], UNEXPLAINED[verdict])
        audited = enforced if all_rules == in_force else self._evaluate(question, all_rules)
        if audited.allowed == enforced.allowed:
            return Decision(verdict, list(enforced.deciding), enforced.reason())
        if enforced.allowed:
            return Decision("audit", list(audited.deciding), f"would be dropped: {audited.reason()}")
        return Decision(verdict, list(enforced.deciding), f"{enforced.reason()} (without audit mode: {audited.reason()})")

    def _evaluate(self, question: Question, rules: _Rules) -> Verdict:
        source = question.source
        target = replace(question.target, names=self._enforcer.names_of(source.address, question.target.address))
        labels = {pod.key.namespace: self._directory.namespace_labels(pod.key.namespace) for pod in (source.pod, target.pod) if pod}
        cluster = ClusterRules(rules.cluster, self._directory.nodes.values())
        leaving, entering = evaluate(source, target, question.protocol, question.port, rules.namespaced, labels, cluster)
        verdict = leaving if question.direction == EGRESS else entering
        return verdict.with_own_node() if question.is_with_node else verdict

    def _rules_of(self, namespace: str, with_audited: bool) -> _Rules:
        if (namespace, with_audited) not in self._rules:
            objects = (obj for key, obj in self._policies.items.items() if key.namespace == namespace)
            namespaced = list(within_limits(self._namespaced.parse(objects, with_audited=with_audited)))
            cluster = self._cluster.parse(self._enforcer.cluster_policies.items.values(), with_audited=with_audited)
            self._rules[namespace, with_audited] = _Rules(namespaced, cluster)
        return self._rules[namespace, with_audited]

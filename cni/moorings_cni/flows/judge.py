"""Says which policies decided on a flow, and whether audited policies would have dropped it. The verdict itself is the kernel's."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple

from moorings_cni.network_policy.audit import is_audited
from moorings_cni.network_policy.model import EGRESS, Policy, policy_of
from moorings_cni.network_policy.nftables_enforcer import PolicyEnforcer
from moorings_cni.network_policy.size_limits import within_limits
from moorings_cni.network_policy.trace_verdict import Endpoint, Verdict, evaluate
from moorings_core.ports import flows
from moorings_core.ports.objects import Key, key_of

UNEXPLAINED = {
    "allowed": "the policies do not allow it, but were not in force yet or do not apply to the node itself",
    "dropped": "the policies allow it, but were not in force yet or are too large for this node",
}


class Question(NamedTuple):
    """One direction of a connection."""

    direction: str
    source: Endpoint
    target: Endpoint
    protocol: str
    port: int


class Decision(NamedTuple):
    """The fields of a flow that depend on policies."""

    verdict: flows.Verdict
    policies: list[str]
    reason: str


class _Policies(NamedTuple):
    enforced: list[Policy]
    with_audited: list[Policy]


class Judge:
    """Evaluates the policies that the enforcer watches."""

    def __init__(self, enforcer: PolicyEnforcer, namespace_labels: Callable[[str], Mapping[str, str]]) -> None:
        self._informer = enforcer.informers[0]
        self._namespace_labels = namespace_labels
        self._parsed: dict[Key, tuple[str, Policy]] = {}
        self._by_namespace: dict[str, _Policies] = {}

    def refresh(self) -> None:
        """Use the present policies from now on."""
        self._by_namespace = {}
        self._parsed = {key: entry for key, entry in self._parsed.items() if key in self._informer.items}

    def decide(self, verdict: flows.Verdict, question: Question) -> Decision:
        """Explain what the kernel did."""
        subject = question.source if question.direction == EGRESS else question.target
        if subject.pod is None:
            return Decision(verdict, [], "the API does not have this pod")
        policies = self._policies(subject.pod.key.namespace)
        enforced = self._evaluate(question, policies.enforced)
        if enforced.allowed != (verdict == "allowed"):
            return Decision(verdict, [], UNEXPLAINED[verdict])
        if len(policies.with_audited) > len(policies.enforced):
            audited = self._evaluate(question, policies.with_audited)
            if enforced.allowed and not audited.allowed:
                return Decision("audit", _deciding(audited), f"would be dropped: {audited.reason()}")
            if audited.allowed and not enforced.allowed:
                return Decision(verdict, _deciding(enforced), f"{enforced.reason()} (without audit mode: {audited.reason()})")
        return Decision(verdict, _deciding(enforced), enforced.reason())

    def _evaluate(self, question: Question, policies: list[Policy]) -> Verdict:
        pods = (question.source.pod, question.target.pod)
        labels = {pod.key.namespace: self._namespace_labels(pod.key.namespace) for pod in pods if pod}
        leaving, entering = evaluate(question.source, question.target, question.protocol, question.port, policies, labels)
        return leaving if question.direction == EGRESS else entering

    def _policies(self, namespace: str) -> _Policies:
        if namespace not in self._by_namespace:
            objects = [obj for key, obj in self._informer.items.items() if key.namespace == namespace]
            for obj in objects:
                version = obj["metadata"]["resourceVersion"]
                if self._parsed.get(key_of(obj), ("",))[0] != version:
                    self._parsed[key_of(obj)] = (version, policy_of(obj))
            enforced = within_limits(self._parsed[key_of(obj)][1] for obj in objects if not is_audited(obj))
            with_audited = within_limits(self._parsed[key_of(obj)][1] for obj in objects)
            self._by_namespace[namespace] = _Policies(list(enforced), list(with_audited))
        return self._by_namespace[namespace]


def _deciding(verdict: Verdict) -> list[str]:
    return [str(key) for key in verdict.allowing or verdict.isolating]

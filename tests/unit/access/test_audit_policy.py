"""Audit policy: rule matching, and that no rule records the content of secrets."""

from __future__ import annotations

import pytest

from moorings_core.config.audit_policy import METADATA, NOTHING, REQUEST, RESPONSE, GroupResources, Policy, Rule, load
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.audit.policy import PolicyRuleEvaluator, default_policy, fits
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import MooringsError

from .world import agent, ask

ANN = User("ann", ("dev", "system:authenticated"))


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        (Rule(), True),
        (Rule(users=("ann", "bob")), True),
        (Rule(users=("bob",)), False),
        (Rule(groups=("ops", "dev")), True),
        (Rule(groups=("ops",)), False),
        (Rule(verbs=("get",)), True),
        (Rule(verbs=("list",)), False),
        (Rule(namespaces=("x",)), True),
        (Rule(namespaces=("",)), False),
        (Rule(urls=("*",)), False),
        (Rule(resources=(GroupResources(),)), True),
        (Rule(resources=(GroupResources("apps"),)), False),
        (Rule(resources=(GroupResources("*"),)), True),
        (Rule(resources=(GroupResources("", ("pods",)),)), False),
        (Rule(resources=(GroupResources("", ("pods/log",)),)), True),
        (Rule(resources=(GroupResources("", ("pods/*",)),)), True),
        (Rule(resources=(GroupResources("", ("*/log",)),)), True),
        (Rule(resources=(GroupResources("", ("*/exec",)),)), False),
        (Rule(resources=(GroupResources("", ("*",)),)), True),
        (Rule(resources=(GroupResources("", ("pods/log",), ("p",)),)), True),
        (Rule(resources=(GroupResources("", ("pods/log",), ("q",)),)), False),
    ],
)
def test_audit_rules_match_their_conditions(rule, expected):
    assert fits(rule, ask(ANN, "get", "pods", "p", "x", subresource="log")) is expected


def test_non_resource_urls_match_exactly_or_by_prefix():
    asked = Attributes(ANN, "get", path="/healthz/ping")
    assert [fits(Rule(urls=(url,)), asked) for url in ("/healthz", "/healthz*", "/healthz/ping", "*")] == [False, True, True, True]
    assert not fits(Rule(namespaces=("x",)), asked)


def test_the_first_matching_audit_rule_decides_and_no_match_records_nothing():
    policy = Policy((Rule(NOTHING, verbs=("get",)), Rule(REQUEST, users=("ann",), omit_stages=("Panic",))), ("RequestReceived",))
    rules = PolicyRuleEvaluator(policy)
    assert rules.audit_config(ask(ANN, "get", "pods")) is None
    wanted = rules.audit_config(ask(ANN, "list", "pods"))
    assert (wanted.level, wanted.stages) == (REQUEST, {"ResponseStarted", "ResponseComplete"})
    assert rules.audit_config(ask(User("bob"), "list", "pods")) is None


@pytest.mark.parametrize(
    "about",
    [
        {"plural": "secrets"},
        {"plural": "secrets", "subresource": "status"},
        {"plural": "configmaps"},
        {"plural": "serviceaccounts", "subresource": "token"},
        {"plural": "tokenreviews", "group": "authentication.k8s.io"},
    ],
)
def test_no_audit_policy_records_credentials(about):
    everything = PolicyRuleEvaluator(Policy((Rule(RESPONSE),)))
    assert everything.audit_config(ask(ANN, "create", **about)).level == METADATA
    assert everything.audit_config(ask(ANN, "create", "pods")).level == RESPONSE


def test_decisions_are_cached_by_name_only_if_rules_have_names():
    policy = Policy((Rule(NOTHING, resources=(GroupResources("", ("pods",), ("a",)),)), Rule(METADATA)))
    named = PolicyRuleEvaluator(policy)
    assert [named.audit_config(ask(ANN, "get", "pods", name)) is None for name in ("a", "b", "a")] == [True, False, True]


def test_the_default_audit_policy_omits_only_routine_requests():
    evaluator = PolicyRuleEvaluator(default_policy())
    node = agent("one")
    quiet = [
        ask(node, "patch", "nodes", "one", subresource="status"),
        ask(node, "update", "leases", "one", "kube-node-lease", group="coordination.k8s.io"),
        ask(node, "list", "services"),
        ask(ANN, "create", "events", "", "x"),
        Attributes(ANN, "get", path="/readyz"),
    ]
    told = [
        ask(node, "delete", "pods", "p", "x"),
        ask(node, "patch", "nodes", "one"),
        ask(node, "get", "secrets", "s", "x"),
        ask(node, "create", "serviceaccounts", "a", "x", subresource="token"),
        ask(ANN, "get", "secrets", "s", "x"),
        ask(ANN, "create", "pods", "p", "x", subresource="exec"),
        Attributes(ANN, "post", path="/unknown"),
    ]
    assert [evaluator.audit_config(asked) is None for asked in (*quiet, *told)] == [True] * len(quiet) + [False] * len(told)


@pytest.mark.parametrize("text", ["", "kind: Policy", "rules: []"])
def test_a_policy_without_rules_is_refused(tmp_path, text):
    (tmp_path / "policy.yaml").write_text(text)
    with pytest.raises(MooringsError, match="at least one rule"):
        load(tmp_path / "policy.yaml")

"""Which rights of a namespace's accounts lead to the credentials of administrators."""

import pytest

from moorings_core.clusters.access.escalation import PRIVILEGED_SCOPES, RbacGraph

ACCOUNT = {"kind": "ServiceAccount", "namespace": "shop", "name": "robot"}


def is_dangerous(verb, resource, *, group="", namespace="", names=(), subject=ACCOUNT):
    rule = {"verbs": [verb], "apiGroups": [group], "resources": [resource], "resourceNames": list(names)}
    binding = {"metadata": {"name": "b", "namespace": namespace}, "roleRef": {"kind": "ClusterRole", "name": "r"}, "subjects": [subject]}
    graph = RbacGraph([{"metadata": {"name": "r"}, "rules": [rule]}], [binding])
    return not graph.reached_from("shop", controls_accounts=True).keys().isdisjoint(PRIVILEGED_SCOPES)


@pytest.mark.parametrize(
    ("verb", "resource", "options"),
    [
        ("watch", "secrets", {}),
        ("get", "secrets", {"namespace": "kube-system", "names": ["backup-password"]}),
        ("get", "nodes/proxy", {}),
        ("create", "pods/exec", {"namespace": "kube-system"}),
        ("patch", "daemonsets", {"group": "apps", "namespace": "kube-system"}),
        ("impersonate", "groups", {}),
        ("bind", "clusterroles", {"group": "rbac.authorization.k8s.io"}),
        ("*", "*", {"group": "*", "subject": {"kind": "Group", "name": "system:serviceaccounts:shop"}}),
        ("list", "secrets", {"subject": {"kind": "User", "name": "system:serviceaccount:shop:not-yet-created"}}),
    ],
)
def test_rights_that_lead_to_credentials(verb, resource, options):
    assert is_dangerous(verb, resource, **options)


@pytest.mark.parametrize(
    ("verb", "resource", "options"),
    [
        ("list", "pods", {}),
        ("get", "secrets", {"namespace": "shop"}),
        ("get", "secrets", {"namespace": "staging"}),
        ("get", "nodes/proxy", {"namespace": "kube-system"}),
        ("update", "leases", {"group": "coordination.k8s.io", "namespace": "kube-system"}),
        ("get", "secrets", {"subject": ACCOUNT | {"namespace": "shop-two"}}),
    ],
)
def test_rights_that_do_not(verb, resource, options):
    assert not is_dangerous(verb, resource, **options)

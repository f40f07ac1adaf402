"""Bootstrap policy: default roles and bindings, and their reconciliation."""

from __future__ import annotations

import copy

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.api.access import bootstrap_policy
from moorings_core.ports.client import Create, Delete, Update
from moorings_core.ports.objects import key_of

BORN = list(bootstrap_policy.objects())


def looking(things):
    return lambda resource, namespace, name: things.get((resource.plural, namespace, name))


def done(things, writes):
    """Return the state after writes."""
    after = dict(things)
    for write in writes:
        if isinstance(write, Delete):
            del after[write.resource.plural, write.namespace, write.name]
        else:
            after[(write.resource.plural, *key_of(write.object))] = write.object
    return after


def complete():
    return done({}, bootstrap_policy.plan_reconciliation(looking({})))


def test_a_new_cluster_gets_all_roles_before_their_bindings():
    writes = bootstrap_policy.plan_reconciliation(looking({}))
    assert all(isinstance(write, Create) for write in writes)
    assert len(writes) == len(BORN) > 140
    names = [f"{w.object['kind']}/{w.object['metadata']['name']}" for w in writes]
    for binding in (w.object for w in writes if "roleRef" in w.object):
        role = f"{binding['roleRef']['kind']}/{binding['roleRef']['name']}"
        assert names.index(role) < names.index(f"{binding['kind']}/{binding['metadata']['name']}")


def test_matching_roles_are_not_written():
    assert bootstrap_policy.plan_reconciliation(looking(complete())) == []


@pytest.mark.slow
@given(st.sampled_from(BORN), st.sampled_from(["delete", "rules", "subjects", "labels", "another role"]))
def test_missing_rules_and_subjects_are_restored(entry, damage):
    things = complete()
    place = (entry[0].plural, *key_of(entry[1]))
    broken = copy.deepcopy(things[place])
    if damage == "delete":
        del things[place]
    else:
        if damage == "another role" and "roleRef" in broken:
            broken["roleRef"]["name"] = "another"
            broken["metadata"]["uid"] = "u"
        elif damage == "labels":
            broken["metadata"].pop("labels")
        else:
            broken.pop(damage, None)
        things[place] = broken
    after = done(things, bootstrap_policy.plan_reconciliation(looking(things)))
    assert after[place].keys() >= {part for part, value in entry[1].items() if value is not None}
    assert bootstrap_policy.plan_reconciliation(looking(after)) == []


def test_additional_rules_stay_and_protected_roles_are_not_reconciled():
    things = complete()
    extra = {"verbs": ["get"], "apiGroups": ["example.org"], "resources": ["anchors"]}
    view = things["clusterroles", "", "system:discovery"]
    things["clusterroles", "", "system:discovery"] = {**view, "rules": [extra]}
    (write,) = bootstrap_policy.plan_reconciliation(looking(things))
    assert isinstance(write, Update)
    assert extra in write.object["rules"] and len(write.object["rules"]) > 1
    metadata = {**view["metadata"], "annotations": {bootstrap_policy.AUTOUPDATE: "false"}}
    things["clusterroles", "", "system:discovery"] = {**view, "rules": [], "metadata": metadata}
    assert bootstrap_policy.plan_reconciliation(looking(things)) == []


def test_only_nodes_are_bound_to_the_node_role():
    names = {
        obj["metadata"]["name"]: obj.get("subjects")
        for _, obj in BORN
        if obj["metadata"]["name"] == bootstrap_policy.NODE_ROLE and "roleRef" in obj
    }
    assert names == {bootstrap_policy.NODE_ROLE: [{"kind": "Group", "apiGroup": "rbac.authorization.k8s.io", "name": "system:nodes"}]}


def test_withdrawn_rules_are_removed_from_the_stored_node_role():
    things = complete()
    place = ("clusterroles", "", bootstrap_policy.NODE_ROLE)
    extra = {"verbs": ["get"], "apiGroups": ["example.org"], "resources": ["anchors"]}
    earlier = [bootstrap_policy._rule(text) for text in bootstrap_policy.REMOVED_RULES]
    things[place] = {**things[place], "rules": [extra, *earlier]}
    after = done(things, bootstrap_policy.plan_reconciliation(looking(things)))
    rules = after[place]["rules"]
    assert extra in rules and bootstrap_policy.plan_reconciliation(looking(after)) == []
    classes = {verb for rule in rules if any("classes" in r for r in rule["resources"]) for verb in rule["verbs"]}
    assert classes == {"get", "list", "watch"}

"""Server-side apply: ownership, conflicts, removal, lists by key; pure functions on objects."""

from __future__ import annotations

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.scheme.custom_resources.schema import CustomSchema
from moorings_core.base.scheme.schema import named
from moorings_core.kubernetes.api.server_side_apply import configuration_validation
from moorings_core.kubernetes.api.server_side_apply.apply import LAST_APPLIED, apply_configuration
from moorings_core.kubernetes.api.server_side_apply.managed_fields import APPLY, UPDATE, Manager, track_create, track_update
from moorings_core.kubernetes.api.server_side_apply.object_merge import merge
from moorings_core.ports.errors import ApiError, BadRequest, Conflict

from . import path_sets
from .path_sets import decode, fields_of
from .test_fields_v1 import pods

MAP, DEPLOYMENT, POD = (named(f"io.k8s.api.{n}") for n in ("core.v1.ConfigMap", "apps.v1.Deployment", "core.v1.Pod"))
ALICE, BOB = (Manager(n, APPLY, "v1") for n in ("alice", "bob"))
EDITOR = Manager("editor", UPDATE, "v1")
NOW = "2026-01-01T00:00:00Z"


def config(**data):
    return {"metadata": {"name": "c"}, "data": data}


def apply(live, given, manager=ALICE, *, schema=MAP, force=False, now=NOW):
    """What an apply makes, as it is stored: what is null is not there."""
    return stored(apply_configuration(live, given, schema, manager, force=force, now=now))


def stored(value):
    if isinstance(value, dict):
        return {k: stored(v) for k, v in value.items() if v is not None}
    return [stored(v) for v in value] if isinstance(value, list) else value


def new(given, manager=ALICE, schema=MAP):
    return apply({"metadata": {}}, given, manager, schema=schema)


def owners(obj):
    return {e["manager"]: e["fieldsV1"] for e in obj["metadata"]["managedFields"]}


def edit(old, schema=MAP, manager=EDITOR, **changes):
    """An ordinary update of some top-level fields."""
    made = {**old, **changes}
    managed = track_update(old, made, schema, manager, NOW)
    return {**made, "metadata": {**made["metadata"], "managedFields": managed}}


def test_applied_fields_are_owned_except_name_and_timestamps():
    made = new(config(a="1"))
    (entry,) = made["metadata"]["managedFields"]
    assert entry == {
        "manager": "alice",
        "operation": "Apply",
        "apiVersion": "v1",
        "time": NOW,
        "fieldsType": "FieldsV1",
        "fieldsV1": {"f:data": {"f:a": {}}},
    }


def test_fields_no_longer_applied_are_removed_unless_others_own_them():
    made = apply(new(config(a="1", b="2")), config(b="2", c="3"), BOB)
    after = apply(made, config(a="1"))
    assert after["data"] == {"a": "1", "b": "2", "c": "3"}, "b is bob's as well"
    assert apply(after, config(c="3"), BOB)["data"] == {"a": "1", "c": "3"}
    assert owners(after) == {"alice": {"f:data": {"f:a": {}}}, "bob": {"f:data": {"f:b": {}, "f:c": {}}}}


def test_an_object_that_loses_its_last_label_keeps_its_name():
    named_ = {"metadata": {"name": "c"}}
    made = apply({"metadata": {"name": "c"}}, {"metadata": {"name": "c", "labels": {"a": "b"}}})
    assert apply(made, named_)["metadata"] == {"name": "c", "managedFields": []}


def test_an_emptied_field_is_removed_unless_others_own_it():
    there = new({"metadata": {"name": "p"}, "spec": {"securityContext": {"runAsUser": 1}, "nodeName": "n"}}, schema=POD)
    less = {"metadata": {"name": "p"}, "spec": {"nodeName": "n"}}
    assert apply(there, less, schema=POD)["spec"] == {"nodeName": "n"}
    shared = apply(there, {"metadata": {"name": "p"}, "spec": {"securityContext": {"runAsGroup": 2}}}, BOB, schema=POD)
    assert apply(shared, less, schema=POD)["spec"] == {"nodeName": "n", "securityContext": {"runAsGroup": 2}}


def test_fields_that_the_server_drops_are_still_owned():
    made = {**new(config(a="1", b="2")), "data": {"a": "1"}}
    with pytest.raises(Conflict, match=r'conflict with "alice": .data.b'):
        apply(made, config(b="2"), BOB)
    taken = apply(made, config(b="2"), BOB, force=True)
    assert owners(taken) == {"alice": {"f:data": {"f:a": {}}}, "bob": {"f:data": {"f:b": {}}}}


def test_a_different_value_conflicts_with_its_owner_and_force_takes_ownership():
    made = new(config(a="1", b="2"))
    with pytest.raises(Conflict) as caught:
        apply(made, config(a="9", b="9"), BOB)
    assert caught.value.message == 'Apply failed with 2 conflicts: conflicts with "alice":\n- .data.a\n- .data.b'
    assert caught.value.details["causes"][0] == {
        "reason": "FieldManagerConflict",
        "message": 'conflict with "alice"',
        "field": ".data.a",
    }
    forced = apply(made, config(a="9"), BOB, force=True)
    assert forced["data"] == {"a": "9", "b": "2"}
    assert owners(forced) == {"alice": {"f:data": {"f:b": {}}}, "bob": {"f:data": {"f:a": {}}}}


def test_equal_values_share_ownership():
    assert owners(apply(new(config(a="1")), config(a="1"), BOB)) == {"alice": {"f:data": {"f:a": {}}}, "bob": {"f:data": {"f:a": {}}}}


def test_own_fields_never_conflict_and_apply_is_idempotent():
    made = new(config(a="1"))
    assert apply(made, config(a="2"))["data"] == {"a": "2"}
    assert apply(made, config(a="1"), now="2030-01-01T00:00:00Z") == made


def test_an_update_owns_changed_fields_which_then_conflict():
    made = edit(new(config(a="1", b="2")), data={"a": "x", "b": "2"})
    assert owners(made) == {"alice": {"f:data": {"f:b": {}}}, "editor": {"f:data": {"f:a": {}}}}
    with pytest.raises(Conflict, match=r'conflict with "editor" using v1: \.data\.a'):
        apply(made, config(a="1", b="2"))


def test_an_update_owns_a_new_map_itself_and_an_apply_only_its_fields():
    made = edit(apply(new({"metadata": {"name": "c"}}), config(a="1")), metadata={"name": "c", "annotations": {"a": "b"}})
    assert owners({"metadata": {"managedFields": made["metadata"]["managedFields"]}})["editor"] == {
        "f:metadata": {"f:annotations": {".": {}, "f:a": {}}}
    }
    assert owners(made)["alice"] == {"f:data": {"f:a": {}}}
    more = edit({**made, "metadata": {**made["metadata"], "annotations": {"a": "b"}}}, data={"a": "1", "c": "1"})
    assert owners(more)["editor"]["f:data"] == {"f:c": {}}


def test_fields_removed_by_an_update_have_no_owner():
    assert owners(edit(new(config(a="1", b="2")), data={"b": "2"})) == {"alice": {"f:data": {"f:b": {}}}}


def test_managed_fields_can_be_cleared():
    made = new(config(a="1"))
    for nothing in ([], [{}]):
        assert track_update(made, {**made, "metadata": {**made["metadata"], "managedFields": nothing}}, MAP, EDITOR, NOW) is None


def test_managed_fields_cannot_be_applied():
    with pytest.raises(BadRequest, match="must be nil"):
        new({"metadata": {"name": "c", "managedFields": [{}]}})


def test_existing_fields_belong_to_before_first_apply():
    noted = json.dumps({"data": {"a": "1"}})
    live = {"metadata": {"name": "c", "annotations": {LAST_APPLIED: noted}, "labels": {"l": "x"}}, "data": {"a": "1", "b": "2"}}
    found = owners(apply(live, config(c="3")))
    assert found["before-first-apply"] == {"f:data": {"f:b": {}}, "f:metadata": {"f:labels": {"f:l": {}}}}
    assert found["kubectl-client-side-apply"]["f:data"] == {"f:a": {}}
    with pytest.raises(Conflict, match='"before-first-apply" using v1'):
        apply(live, config(b="9"))


def containers(*items):
    return {"metadata": {"name": "p"}, "spec": {"containers": list(items)}}


def test_kubectl_takes_over_unchanged_client_side_applied_fields():
    noted = {"metadata": {"annotations": {LAST_APPLIED: json.dumps({"data": {"a": "1", "b": "1"}})}}}
    live = {"metadata": {"name": "c", **noted["metadata"]}, "data": {"a": "1", "b": "2"}}
    live["metadata"]["managedFields"] = track_create(live, {"metadata": {}}, MAP, Manager("kubectl-client-side-apply", UPDATE, "v1"), NOW)
    kubectl = Manager("kubectl", APPLY, "v1")
    assert apply(live, config(a="9"), kubectl)["data"] == {"a": "9", "b": "2"}
    with pytest.raises(Conflict, match=r'conflict with "kubectl-client-side-apply" using v1: \.data\.b'):
        apply(live, config(a="9", b="9"), kubectl)
    with pytest.raises(Conflict, match=r"\.data\.a"):
        apply(live, config(a="9"), ALICE)


def test_lists_merge_by_key_and_items_are_removed_with_their_owner():
    made = new(containers({"name": "a", "image": "a:1", "env": [{"name": "X", "value": "1"}]}), schema=POD)
    made = apply(made, containers({"name": "b", "image": "b:1"}), BOB, schema=POD)
    assert [c["name"] for c in made["spec"]["containers"]] == ["a", "b"]
    after = apply(made, containers({"name": "a", "image": "a:2"}), schema=POD)
    assert after["spec"]["containers"] == [{"name": "a", "image": "a:2"}, {"name": "b", "image": "b:1"}]
    gone = apply(after, {"metadata": {"name": "p"}, "spec": {"containers": []}}, BOB, schema=POD)
    assert [c["name"] for c in gone["spec"]["containers"]] == ["a"]


def test_an_item_with_fields_of_another_owner_stays():
    made = new(containers({"name": "a", "image": "a:1"}), schema=POD)
    made = apply(made, containers({"name": "a", "terminationMessagePath": "/x"}), BOB, schema=POD)
    after = apply(made, {"metadata": {"name": "p"}, "spec": {"hostname": "h"}}, schema=POD)
    assert after["spec"]["containers"] == [{"name": "a", "terminationMessagePath": "/x"}]


def test_ports_with_equal_number_and_different_protocol_are_distinct():
    def ports(*given):
        return containers({"name": "a", "image": "i", "ports": list(given)})

    made = new(ports({"containerPort": 53}), schema=POD)
    made = apply(made, ports({"containerPort": 53, "protocol": "UDP"}), BOB, schema=POD)
    assert made["spec"]["containers"][0]["ports"] == [{"containerPort": 53}, {"containerPort": 53, "protocol": "UDP"}]
    key = 'k:{"containerPort":53,"protocol":"TCP"}'
    assert key in owners(made)["alice"]["f:spec"]["f:containers"]['k:{"name":"a"}']["f:ports"]


def test_atomic_values_have_one_owner():
    made = new(containers({"name": "a", "image": "i", "command": ["x", "y"]}), schema=POD)
    with pytest.raises(Conflict, match=r'\.spec\.containers\[name="a"\]\.command'):
        apply(made, containers({"name": "a", "command": ["x", "z"]}), BOB, schema=POD)
    selector = {"spec": {"selector": {"matchLabels": {"a": "b"}}}}
    assert ("f:spec", "f:selector") in fields_of(selector, DEPLOYMENT)


def test_sets_are_owned_by_value():
    def held(*finalizers):
        return {"metadata": {"name": "c", "finalizers": list(finalizers)}}

    made = apply(new(held("a/a")), held("b/b", "a/a"), BOB)
    assert made["metadata"]["finalizers"] == ["b/b", "a/a"]
    assert apply(made, held("a/a"), BOB)["metadata"]["finalizers"] == ["a/a"]


def variables(*names):
    return containers({"name": "a", "env": [{"name": name, "value": str(i)} for i, name in enumerate(names)]})


@pytest.mark.parametrize(
    ("live", "applied", "left"),
    [
        ("abc", "ca", "bca"),
        ("abc", "bx", "abcx"),
        ("abc", "xa", "xabc"),
        ("abcd", "db", "acdb"),
        ("aab", "a", "ab"),
        ("aab", "b", "aab"),
    ],
)
def test_applied_items_keep_their_order_among_others(live, applied, left):
    there = edit({"metadata": {"name": "p"}, "spec": {}}, POD, spec=variables(*live)["spec"])
    made = apply(there, variables(*applied), schema=POD, force=True)
    assert [each["name"] for each in made["spec"]["containers"][0]["env"]] == list(left)


def test_a_list_without_a_schema_is_atomic():
    schema = CustomSchema({"type": "object", "x-kubernetes-preserve-unknown-fields": True}, root=True)
    live, given = {"spec": {"steps": [{"name": "a"}]}}, {"spec": {"steps": [{"name": "b"}, {"name": "c"}], "value": ["d", {}]}}
    assert merge(live, given, schema) == given
    configuration_validation.check({"apiVersion": "a/v1", "kind": "A", **given}, schema)


def test_items_without_a_key_do_not_break_the_merge():
    there = containers({"name": "a", "volumeMounts": [{"name": "x"}]})
    given = containers({"name": "a", "volumeMounts": [{"name": "y"}, {"name": "z", "mountPath": "/z"}]})
    assert merge(there, given, POD) == given


@pytest.mark.parametrize(
    ("spec", "wrong"),
    [
        ({"containers": [{"name": "a", "env": [{"name": n} for n in "xxyyy"]}]}, [
            '.spec.containers[name="a"].env: duplicate entries for key [name="x"]',
            *['.spec.containers[name="a"].env: duplicate entries for key [name="y"]'] * 2,
        ]),
        ({"containers": [{"name": "a", "image": {}, "comand": [], "more": 1}]}, [
            '.spec.containers[name="a"].image: expected string, got {}',
            '.spec.containers[name="a"].comand: field not declared in schema',
        ]),
        ({"containers": {"name": "a"}, "priority": "1"}, [
            '.spec.containers: expected list, got {"name":"a"}',
            '.spec.priority: expected numeric (int or float), got "1"',
        ]),
        ({"tolerations": [{"key": 1}], "nodeSelector": []}, [
            ".spec.tolerations[0].key: expected string, got 1",
            ".spec.nodeSelector: expected map, got []",
        ]),
        ({"containers": [{"name": "a", "ports": [{}, {"protocol": "TCP"}]}]}, [
            '.spec.containers[name="a"].ports: duplicate entries for key [containerPort=0,protocol="TCP"]',
        ]),
        ({"containers": [None]}, [".spec.containers: element 0: associative list with keys may not have a null element"]),
    ],
)  # fmt: skip
def test_a_configuration_that_violates_the_schema_is_refused(spec, wrong):
    with pytest.raises(ApiError) as refused:
        configuration_validation.check({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec}, POD)
    head, *more = refused.value.message.split("\n  ")
    about = "failed to create typed patch object (/p; /v1, Kind=Pod): "
    assert (refused.value.code, head, more or wrong) == (500, about + ("errors:" if len(wrong) > 1 else wrong[0]), wrong)


def test_nulls_in_an_applied_configuration_are_owned():
    config = {"metadata": {"name": "p", "labels": None}, "spec": {"nodeName": None, "tolerations": None}}
    there = edit({"metadata": {"name": "p", "labels": {"a": "b"}}, "spec": {"nodeName": "n"}}, POD)
    made = apply_configuration(there, {"metadata": {"name": "p"}, "spec": {}}, POD, BOB, force=True, now="1", given=config)
    assert (made["metadata"]["labels"], made["spec"]) == ({"a": "b"}, {})
    (entry,) = [e for e in made["metadata"]["managedFields"] if e["manager"] == BOB.name]
    assert entry["fieldsV1"] == {"f:metadata": {"f:labels": {}}, "f:spec": {"f:nodeName": {}, "f:tolerations": {}}}


BY_MAP = {
    "type": "object",
    "properties": {"spec": {"type": "object", "additionalProperties": {"type": "object", "properties": {"a": {"type": "string"}}}}},
}
CUSTOM = CustomSchema({**BY_MAP, "x-kubernetes-preserve-unknown-fields": True}, root=True)
words = st.sampled_from("abc")
anything = st.recursive(st.none() | words, lambda below: st.lists(below, max_size=2) | st.dictionaries(words, below, max_size=2))
customs = st.fixed_dictionaries(
    {"metadata": st.just({"name": "x"})},
    optional={"spec": st.dictionaries(words, st.dictionaries(st.just("a"), words), max_size=2), "free": anything},
)


@pytest.mark.parametrize(("bodies", "schema"), [(pods, POD), (customs, CUSTOM)])
@given(data=st.data())
def test_apply_equals_its_model_on_sets_of_paths(bodies, schema, data):
    live, held = {"metadata": {"name": "x"}}, {}
    for given_ in data.draw(st.lists(bodies, max_size=4)):
        manager, config = data.draw(st.sampled_from([ALICE, BOB])), stored(given_)
        expected, held = path_sets.applied(live, config, schema, held, manager, given_)
        live = apply_configuration(live, config, schema, manager, force=True, now=NOW, given=given_)
        entries = live["metadata"]["managedFields"]
        assert {Manager(e["manager"], APPLY, "v1"): decode(e["fieldsV1"]) for e in entries} == held
        assert {**live, "metadata": {**live["metadata"], "managedFields": None}} == expected
        assert all(json.dumps(e["fieldsV1"]) == json.dumps(e["fieldsV1"], sort_keys=True) for e in entries)


def test_fields_that_a_client_has_sent_in_any_order_are_sorted():
    made = new(config(a="1", b="2"))
    (entry,) = made["metadata"]["managedFields"]
    entry["fieldsV1"] = {"f:data": {"f:b": {}, "f:a": {".": {}}, ".": {}}}
    after = apply(made, config(c="3"), BOB)
    assert json.dumps(owners(after)["alice"]) == '{"f:data": {".": {}, "f:a": {}, "f:b": {}}}'


data = st.dictionaries(st.sampled_from("abcd"), st.sampled_from("12"), max_size=4)


@given(first=data, second=data, third=data)
def test_applied_fields_are_present_and_owned(first, second, third):
    made = apply(new(config(**first)), config(**second), BOB, force=True)
    after = apply(made, config(**third), force=True)
    assert {k: after.get("data", {}).get(k) for k in third} == third
    assert fields_of(config(**third), MAP) <= decode(owners(after).get("alice", {}))
    assert set(after.get("data", ())) == {*third, *(k for k in second if k not in third)} if third or second else True
    again = apply(after, config(**third), force=True)
    assert {**again, "data": again["data"] or None} == {**after, "data": after.get("data") or None}

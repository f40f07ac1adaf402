"""The API server of the test kit answers as a server does: rules, watches, custom kinds, users."""

import asyncio

import pytest

from moorings_core.base import patience
from moorings_core.client.resources import CONFIG_MAPS, CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES, PODS, SERVICE_ACCOUNTS, TOKEN_REVIEWS
from moorings_core.kubernetes.api.apiextensions import crd_controller
from moorings_core.ports.client import Create
from moorings_core.ports.errors import BadRequest, Forbidden, Invalid, NotFound
from moorings_core.ports.objects import Resource
from moorings_testing import config_map, in_memory_api, pod

WIDGETS = Resource("example.com", "v1", "widgets", "Widget", True)
SCHEMA = {
    "type": "object",
    "properties": {"spec": {"type": "object", "properties": {"size": {"type": "integer", "default": 1, "maximum": 9}}}},
}
DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA}}],
    },
}


async def test_objects_get_defaults_and_keep_their_status(api):
    made = await api.create(pod(ready=True, ip="10.0.0.1"))
    assert (made["spec"]["restartPolicy"], made["spec"]["serviceAccountName"]) == ("Always", "default")
    assert (made["status"]["phase"], made["status"]["podIP"]) == ("Running", "10.0.0.1")


async def test_invalid_objects_and_unknown_fields_are_refused(api):
    with pytest.raises(Invalid, match=r"spec.restartPolicy"):
        await api.create(pod(restartPolicy="Sometimes"))
    with pytest.raises(BadRequest, match=r'unknown field "spec.hostnetwork"'):
        await api.create(pod(hostnetwork=True))
    with pytest.raises(NotFound, match="Widget"):
        await api.create({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}})


async def test_the_given_object_stays_as_it_is(api):
    given = config_map(data={"a": "1"})
    await api.create(given)
    assert given == config_map(data={"a": "1"})


async def test_watches_deliver_changes_in_order(api):
    listed = await api.client.list(CONFIG_MAPS)
    await api.create(config_map("a"), config_map("b"))
    events = api.client.watch(CONFIG_MAPS, since=listed.version)
    async with patience.timeout(10):
        assert [(await anext(events)).object["metadata"]["name"] for _ in range(2)] == ["a", "b"]
    await events.aclose()


async def test_a_client_can_use_a_custom_kind_as_soon_as_it_has_created_the_definition(api):
    await api.client.create(CUSTOM_RESOURCE_DEFINITIONS, DEFINITION)
    assert (await api.client.list(WIDGETS, "default")).items == []


async def test_a_custom_kind_is_served_as_soon_as_its_definition_is_created(api):
    await api.create(DEFINITION)
    made = await api.create({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "spec": {}})
    assert made["spec"] == {"size": 1}
    with pytest.raises(Invalid, match=r"spec.size"):
        await api.client.patch(WIDGETS, "w", "default", {"spec": {"size": 10}})


@pytest.mark.parametrize("by_client", [False, True])
async def test_a_definition_is_awaited_for_longer_than_a_server_would_hold_its_answer(api, monkeypatch, by_client):
    judge = crd_controller.CrdController._judge

    async def judge_late(controller, definition):
        for _ in range(100):  # turns of the event loop, in which a limit of 0 s ends
            await asyncio.sleep(0)
        await judge(controller, definition)

    monkeypatch.setattr(crd_controller, "SETTLE_SECONDS", 0)
    monkeypatch.setattr(crd_controller.CrdController, "_judge", judge_late)
    await (api.client.create(CUSTOM_RESOURCE_DEFINITIONS, DEFINITION) if by_client else api.create(DEFINITION))
    assert (await api.client.list(WIDGETS, "default")).items == []


async def test_an_api_knows_nothing_of_the_one_before():
    async with in_memory_api() as first:
        await first.create(DEFINITION)
    async with in_memory_api() as second:
        with pytest.raises(NotFound):
            await second.client.list(WIDGETS)


async def test_a_user_may_do_what_its_roles_allow(api):
    operator = api.client_of("system:serviceaccount:default:operator")
    with pytest.raises(Forbidden, match=r'"system:serviceaccount:default:operator" cannot list resource "pods"'):
        await operator.list(PODS)
    await api.create(
        {
            "apiVersion": "rbac.authorization.k8s.io/v1",
            "kind": "ClusterRole",
            "metadata": {"name": "operator"},
            "rules": [{"apiGroups": [""], "resources": ["pods", "configmaps"], "verbs": ["list", "watch", "create"]}],
        },
        {
            "apiVersion": "rbac.authorization.k8s.io/v1",
            "kind": "ClusterRoleBinding",
            "metadata": {"name": "operator"},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "operator"},
            "subjects": [{"kind": "ServiceAccount", "name": "operator", "namespace": "default"}],
        },
    )
    assert (await operator.list(PODS)).items == []
    made, refused = await operator.commit(
        [Create(CONFIG_MAPS, config_map(data={"a": "1"})), Create(NAMESPACES, {"metadata": {"name": "n"}})]
    )
    assert made["metadata"]["managedFields"][0]["manager"] == "serviceaccount:default:operator"
    assert isinstance(refused, Forbidden)
    for asked in (
        operator.get(PODS, "p", "default"),
        operator.patch(CONFIG_MAPS, "config", "default", {"data": {}}),
        operator.update(CONFIG_MAPS, made),
        operator.delete(CONFIG_MAPS, "config", "default"),
        operator.create(PODS, {"metadata": {"namespace": "default"}}, subresource="eviction", name="p"),
        anext(operator.watch(NAMESPACES, since="1")),
    ):
        with pytest.raises(Forbidden):
            await asked


async def test_changing_a_result_changes_nothing_on_the_server(api):
    made = await api.create(config_map(data={"a": "1"}))
    made["data"]["a"] = "2"
    assert (await api.client.get(CONFIG_MAPS, "config", "default"))["data"] == {"a": "1"}
    (listed,) = (await api.client.list(CONFIG_MAPS)).items
    listed["data"]["a"] = "3"
    assert (await api.client.get(CONFIG_MAPS, "config", "default"))["data"] == {"a": "1"}


class Broken:
    name = "broken"

    def watches(self):
        raise ZeroDivisionError


async def test_an_error_that_ends_controllers_ends_the_test(api):
    waited = False
    with pytest.raises(ZeroDivisionError):
        async with api.running(Broken()):
            await asyncio.sleep(10)
            waited = True
    assert not waited


async def test_an_error_of_the_test_is_raised_as_it_is(api):
    with pytest.raises(AssertionError, match="as it is"):
        async with api.running():
            raise AssertionError("as it is")


async def test_what_only_a_whole_server_answers_is_refused_as_such(api):
    with pytest.raises(NotImplementedError, match="TokenReview"):
        await api.client.create(TOKEN_REVIEWS, {"spec": {"token": "t"}})
    with pytest.raises(NotImplementedError, match="ServiceAccount/token"):
        await api.client.create(SERVICE_ACCOUNTS, {"metadata": {"namespace": "default"}}, subresource="token", name="default")

"""Access rights of addons: what their declarations say is in ClusterRoles, and only as long as they are in the cluster file."""

import asyncio
import platform

import pytest
from tests.support.packages import importable, install, install_example_addon

from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, CONFIG_MAPS, NODES, SECRETS
from moorings_core.config import load_text
from moorings_core.config.backends import create
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.server import ServerContext
from moorings_core.processes.server.addon_access import reconcile_access
from moorings_testing import node, until

INGRESSES = Resource("networking.k8s.io", "v1", "ingresses", "Ingress", True)
NAME = "moorings:addon:uname"
CONFIG = load_text("addons: [{name: uname, backend: kernels}]")


@pytest.fixture(autouse=True)
def kernels(tmp_path):
    """The addon of docs/guides/extending.md, installed."""
    install_example_addon(tmp_path)
    with importable(tmp_path):
        yield


async def test_the_declared_rights_are_enough_for_the_example(api):
    await reconcile_access(api.client, CONFIG)
    await api.create(node("n1", metadata={"annotations": {"example.com/kernel": platform.release()}}))
    client = api.client_of(NAME)
    running = asyncio.create_task(create("addon", "kernels", ServerContext(client, CONFIG), {}).run())
    listed = await until(lambda: api.client.get(CONFIG_MAPS, "kernels", "kube-public"), "the list is there")
    running.cancel()
    assert listed["data"] == {"n1": platform.release()}
    with pytest.raises(Forbidden):
        await client.get(SECRETS, "any", "kube-public")
    with pytest.raises(Forbidden):
        await client.patch(NODES, "n1", "", {"metadata": {"labels": {"a": "b"}}})


async def test_rules_for_nodes_hold_for_every_node(api, tmp_path):
    rule = {"apiGroups": ["networking.k8s.io"], "resources": ["ingresses"], "verbs": ["list", "watch"]}
    text = f"from moorings_core.ports.parameters import Declaration\nX = Declaration(node_rules=[{rule}])\n"
    install(tmp_path, "door", text, "[moorings.addon.parameters]\ndoor = door:X\n")
    with importable(tmp_path):
        await reconcile_access(api.client, load_text("addons: [{backend: door}]"))
    agent = api.client_of("system:node:n1", "system:nodes")
    assert (await agent.list(INGRESSES)).items == []
    with pytest.raises(Forbidden):
        await api.client_of("moorings:addon:door").list(INGRESSES)


async def test_rights_are_kept_as_declared_and_end_with_the_addon(api):
    async def stored() -> list[Object]:
        pages = [await api.client.list(resource, labels="moorings.dev/addon") for resource in (CLUSTER_ROLES, CLUSTER_ROLE_BINDINGS)]
        return [obj for page in pages for obj in page.items]

    await reconcile_access(api.client, CONFIG)
    first = await stored()
    assert [obj["metadata"]["name"] for obj in first] == [NAME, NAME]
    await reconcile_access(api.client, CONFIG)
    assert await stored() == first, "nothing is written twice"
    await api.client.patch(CLUSTER_ROLES, NAME, "", {"rules": []})
    await reconcile_access(api.client, CONFIG)
    assert [obj.get("rules") for obj in await stored()] == [obj.get("rules") for obj in first]
    await reconcile_access(api.client, load_text(""))
    assert await stored() == []

"""`moorings node add --cloud` and `remove --cloud` on an API in memory, with a cloud that only notes what it is asked for."""

from __future__ import annotations

from contextlib import nullcontext

import pytest
from click.testing import CliRunner

from moorings_core.base import atomic_files
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import kubeconfig
from moorings_core.client import drain
from moorings_core.client.drain import DrainRefused
from moorings_core.client.resources import CONFIG_MAPS, NODES, PODS
from moorings_core.clusters.nodes import cloud_nodes
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_labs.cli.node import node as verbs
from moorings_testing import node, pod


class Cloud:
    """A backend. `joins`: what becomes of a node whose machine has started."""

    def __init__(self):
        self.asked, self.joins = {}, None

    def machines(self, parameters, *, cluster):
        self.given = parameters, cluster
        return self

    def add(self, request):
        self.asked[request.name] = request
        return f"cloud://{request.name}"

    def find(self, name):
        return f"cloud://{name}" if name in self.asked else ""

    def remove(self, name):
        self.asked.pop(name, None)


@pytest.fixture
async def cloud(api, tmp_path, monkeypatch):
    authority = Authority.load_or_create(tmp_path / "pki", "shop")
    admin = authority.issue("admin")
    atomic_files.write(tmp_path / "pki/admin.kubeconfig", kubeconfig("shop", "https://192.0.2.10:6443", authority.cert_pem, "admin", admin))
    text = "metadata: {name: shop}\ncloud: {backend: libvirt, parameters: {pool: fast}}"
    document = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "moorings", "namespace": "kube-system"}}
    try:
        await api.client.create(CONFIG_MAPS, document | {"data": {"cluster.yaml": text}})
    except AlreadyExists:
        await api.client.patch(CONFIG_MAPS, "moorings", "kube-system", {"data": {"cluster.yaml": text}})

    found = Cloud()
    monkeypatch.setattr(cloud_nodes.HttpClient, "from_kubeconfig", lambda path: nullcontext(api.client))
    monkeypatch.setattr(cloud_nodes.backends, "registered", lambda port, name: found)
    return found


async def joined(api, name):
    await api.create(node(name))
    await api.client.patch(NODES, name, "", {"spec": {"taints": None}})  # as the controller of node lifecycles does


async def test_a_node_gets_credentials_and_is_waited_for(api, cloud, tmp_path):
    await api.create(node("node-1"), node("node-2", ready=False))
    wanted = cloud_nodes.Wanted(cpus=4, memory=1 << 30, zone="host-2", labels={"rack": "7"})
    with pytest.raises(cloud_nodes.CloudNodeError, match="node-3 is not Ready after 0s"):
        await cloud_nodes.add(tmp_path, wanted, 0)
    request = cloud.asked["node-3"]
    assert (request.server, request.cpus, request.memory, request.zone, request.labels) == (
        "192.0.2.10",
        4,
        1 << 30,
        "host-2",
        {"rack": "7"},
    )
    assert set(request.credentials) == {"kubeconfig", "node.crt", "node.key", "ca.crt"}
    assert b"https://192.0.2.10:6443" in request.credentials["kubeconfig"]
    assert cloud.given[0] == {"pool": "fast"}
    await joined(api, "node-3")
    with pytest.raises(cloud_nodes.CloudNodeError, match="there is a node node-3 already"):
        await cloud_nodes.add(tmp_path, cloud_nodes.Wanted("node-3"), 5)


async def test_a_node_is_drained_before_its_machine_goes(api, cloud, tmp_path):
    await joined(api, "node-1")
    await joined(api, "other")
    cloud.asked["node-1"] = None
    lonely = pod("lonely", nodeName="node-1")
    await api.create(lonely)
    with pytest.raises(DrainRefused, match="lonely"):
        await cloud_nodes.remove(tmp_path, "node-1", 5, force=False)
    assert "node-1" in cloud.asked
    await api.client.delete(PODS, "lonely", "default", grace=0)
    for _ in range(2):
        await cloud_nodes.remove(tmp_path, "node-1", 5, force=True)
    assert not cloud.asked
    with pytest.raises(NotFound):
        await api.client.get(NODES, "node-1")
    with pytest.raises(cloud_nodes.CloudNodeError, match="kubectl drain"):
        await cloud_nodes.remove(tmp_path, "other", 5, force=True)


def test_it_runs_where_the_authority_is(tmp_path):
    for words in (["add", "--cloud"], ["remove", "node-1", "--cloud"]):
        done = CliRunner().invoke(verbs, [*words, "--data", str(tmp_path)])
        assert "run this where `moorings server` has run" in str(done.exception)
    assert "a machine has whole CPUs" in CliRunner().invoke(verbs, ["add", "--cloud", "--cpu", "1.5"]).output


async def test_a_dry_run_and_a_namesake_cost_no_machine(api, cloud, tmp_path):
    await api.create(node("node-1", providerID="cloud://node-1"), node("node-2", providerID="cloud://elsewhere"))
    cloud.asked = {"node-1": None, "node-2": None}
    await cloud_nodes.remove(tmp_path, "node-1", 5, force=True, dry_run=True)
    with pytest.raises(cloud_nodes.CloudNodeError, match="is not on a machine"):
        await cloud_nodes.remove(tmp_path, "node-2", 5, force=True)
    assert len(cloud.asked) == len((await api.client.list(NODES)).items) == 2


async def test_a_drain_spares_the_next_pod_of_the_same_name(api):
    first = await api.create(pod("db-0", nodeName="node-1"))
    await api.client.delete(PODS, "db-0", "default", grace=0)
    second = await api.create(pod("db-0", nodeName="node-2"))
    assert await drain.evict(api.client, [first], 5) == {}
    assert await api.client.get(PODS, "db-0", "default") == second

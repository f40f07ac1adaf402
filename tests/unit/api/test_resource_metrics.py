"""metrics.k8s.io on a real API server. The kubelets' responses are text that the tests write."""

import asyncio

import pytest

from moorings_core.base.http.message import Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import NODES, PODS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.api.requests.context import MASTERS, User
from moorings_core.kubernetes.api.resource_metrics import samples, scraper
from moorings_core.kubernetes.api.resource_metrics.objects import GROUP, NODE_METRICS, POD_METRICS
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import NotFound, ServiceUnavailable
from moorings_core.ports.objects import Key, Resource, name_of
from moorings_core.ports.simulation import SIMULATED
from moorings_testing import builders, until

API_SERVICES = Resource("apiregistration.k8s.io", "v1", "apiservices", "APIService", False)
WEB = Key("default", "web")


def node_text(at, cpu):
    return f"{samples.NODE_CPU} {cpu} {at * 1000}\n{samples.NODE_MEMORY} 4096 {at * 1000}\n"


def container_text(at, cpu, *, pod="web", name="main", started=1):
    labels = f'{{container="{name}",namespace="default",pod="{pod}"}}'
    return (
        f"{samples.CONTAINER_CPU}{labels} {cpu} {at * 1000}\n"
        f"{samples.CONTAINER_MEMORY}{labels} 2048 {at * 1000}\n"
        f"{samples.CONTAINER_START}{labels} {started}\n"
    )


def pods_after(containers):
    before = node_text(10, 1) + container_text(10, 5)
    after = node_text(20, 2) + containers
    return samples.usage_between(samples.parse(before.encode()), samples.parse(after.encode())).pods


def test_an_exited_container_does_not_hide_its_successor():
    assert pods_after(container_text(20, 7) + container_text(0, 0)) == {WEB: {"main": samples.Usage(20, 10, 0.2, 2048)}}


@pytest.mark.parametrize(
    "containers",
    [
        pytest.param(container_text(20, 7, started=15), id="restarted"),
        pytest.param(container_text(20, 1), id="reset"),
        pytest.param(container_text(10, 7), id="same time"),
        pytest.param(container_text(10**15, 7), id="no date"),
        pytest.param(container_text(20, "NaN"), id="no number"),
        pytest.param(container_text(20, 7) + container_text(20, 1, name="new"), id="partial"),
    ],
)
def test_a_pod_without_a_sound_rate_is_left_out(containers):
    assert pods_after(containers) == {}


class Kubelet:
    """Ten seconds pass between its responses."""

    def __init__(self, body=None):
        self.scrapes = 0
        self.body = body
        self.awake = asyncio.Event()
        self.awake.set()

    async def __call__(self, request):
        self.scrapes += 1
        await self.awake.wait()
        at = 10 * self.scrapes
        text = node_text(at, at * 2) + container_text(at, at / 4) + container_text(at, at, pod="other")
        return Response(200, self.body or text.encode())


class World:
    def __init__(self, server, port):
        self.local = server.client("test")
        self.client = HttpClient(Credentials(f"http://127.0.0.1:{port}", token="admin"))
        self.listeners = []

    async def add_node(self, name, *, ready="True", labels=None, body=None):
        kubelet = Kubelet(body)
        self.listeners.append(HttpServer(kubelet))
        status = {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": await self.listeners[-1].start("127.0.0.1", 0, None)}},
            "conditions": [{"type": "Ready", "status": ready}],
        }
        await self.client.create(NODES, {"metadata": {"name": name, "labels": labels or {}}, "status": status})
        return kubelet

    async def add_pod(self, name, node):
        await self.client.create(PODS, builders.pod(name, labels={"app": name}, node=node))
        await self.client.patch(PODS, name, "default", {"status": {"phase": "Running"}}, subresource="status")

    async def names(self, resource, **options):
        return [name_of(item) for item in (await self.client.list(resource, **options)).items]


@pytest.fixture
async def world(tmp_path, monkeypatch):
    monkeypatch.setattr(scraper, "FIRST_WINDOW_SECONDS", 0)
    signer = TokenSigner.load_or_create(tmp_path / "sa.key", "https://x")
    server = ApiServer(ServerOptions(ClusterConfig(), "", signer, "192.0.2.1", tokens={"admin": User("admin", (MASTERS,))}), MemoryStore())
    world = World(server, await server.start("127.0.0.1", 0))
    await world.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "default"}})
    yield world
    for part in (world.client, server, *world.listeners):
        await part.close()


async def test_requests_share_scrapes_and_only_the_nodes_of_selected_pods_are_asked(world):
    first = await world.add_node("a")
    second = await world.add_node("b")
    await world.add_pod("web", "a")
    await world.add_pod("other", "b")
    assert await asyncio.gather(*(world.names(POD_METRICS, labels="app=web") for _ in range(5))) == [["web"]] * 5
    web = await world.client.get(POD_METRICS, "web", "default")
    assert web["containers"] == [{"name": "main", "usage": {"cpu": "250000000n", "memory": "2Ki"}}]
    assert (web["timestamp"], web["window"]) == ("1970-01-01T00:00:20Z", "10.000s")
    assert await world.names(POD_METRICS, namespace="kube-system") == []
    assert (first.scrapes, second.scrapes) == (2, 0)


async def test_a_recent_sample_is_reused_and_an_old_one_is_forgotten(world, monkeypatch):
    monkeypatch.setattr(scraper, "FRESH_SECONDS", 0)
    kubelet = await world.add_node("a")
    await world.names(NODE_METRICS)
    monkeypatch.setattr(scraper, "KEEP_SECONDS", 0)
    await world.names(NODE_METRICS)
    assert kubelet.scrapes == 3
    await world.names(NODE_METRICS)
    assert kubelet.scrapes == 5


async def test_lost_simulated_and_broken_nodes_are_left_out_and_no_node_speaks_for_another(world):
    await world.add_node("a")
    lost = await world.add_node("lost", ready="Unknown")
    simulated = await world.add_node("simulated", labels={SIMULATED: "true"})
    for index, body in enumerate((b"<html>", b"\xff", b"a{b 1", b"# TYPE", b"a 1 " + b"9" * 400)):
        await world.add_node(f"broken-{index}", body=body)
    await world.add_pod("web", "a")
    await world.add_pod("other", "lost")
    assert await world.names(NODE_METRICS) == ["a"]
    assert await world.names(POD_METRICS) == ["web"]
    assert lost.scrapes == simulated.scrapes == 0
    with pytest.raises(NotFound):
        await world.client.get(NODE_METRICS, "lost")


@pytest.mark.slow
@pytest.mark.parametrize("limit", ["SCRAPE_SECONDS", "REQUEST_SECONDS"])
async def test_a_silent_node_fails_no_request_and_is_asked_once(world, monkeypatch, limit):
    await world.add_node("a")
    await world.names(NODE_METRICS)
    monkeypatch.setattr(scraper, limit, 1)
    silent = await world.add_node("silent")
    silent.awake.clear()
    assert await world.names(NODE_METRICS) == await world.names(NODE_METRICS) == ["a"]
    assert silent.scrapes == 1
    silent.awake.set()


async def test_only_reads_of_the_two_resources_are_served(world):
    for method, path, status in (
        ("GET", "nodes?watch=true", 405),
        ("DELETE", "namespaces/default/pods", 405),
        ("GET", "secrets", 404),
        ("GET", "namespaces/default/nodes", 404),
        ("GET", "pods?labelSelector=%21", 400),
    ):
        assert (await world.client.raw(method, f"/apis/{GROUP}/v1beta1/{path}")).status == status, path


async def test_an_api_service_takes_the_group_over_until_it_is_deleted(world):
    async def is_registered():
        return "v1.apps" in await world.names(API_SERVICES)

    async def discovered():
        (group,) = (group for group in (await world.client.document("/apis", {}))["groups"] if group["name"] == GROUP)
        assert (await world.client.document(f"/apis/{GROUP}/", {}))["versions"] == [group["preferredVersion"]]
        return [entry["kind"] for entry in (await world.client.document(f"/apis/{GROUP}/v1beta1", {}))["resources"]]

    await world.add_node("a")
    await until(is_registered)
    assert await discovered() == ["NodeMetrics", "PodMetrics"]
    service = {"namespace": "kube-system", "name": "metrics-server"}
    spec = {"group": GROUP, "version": "v1beta1", "groupPriorityMinimum": 100, "versionPriority": 100, "service": service}
    await world.client.create(API_SERVICES, {"metadata": {"name": f"v1beta1.{GROUP}"}, "spec": spec})
    for client in (world.client, world.local):
        with pytest.raises(ServiceUnavailable):
            await client.document(NODE_METRICS.path(), {})
    await world.client.delete(API_SERVICES, f"v1beta1.{GROUP}")
    assert await discovered() == ["NodeMetrics", "PodMetrics"]
    for client in (world.client, world.local):
        assert len((await client.document(NODE_METRICS.path(), {}))["items"]) == 1

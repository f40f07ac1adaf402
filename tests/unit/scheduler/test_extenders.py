"""Extenders: an HTTP server of the test on loopback, and the scheduler on a real API in memory."""

from __future__ import annotations

import asyncio
import json
import ssl
from contextlib import asynccontextmanager, closing, suppress

import pytest

from moorings_core.base import patience
from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import EVENTS, PODS
from moorings_core.kubernetes.scheduler import extender_cycle
from moorings_core.kubernetes.scheduler.configuration import configuration
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_testing import until

from .test_preemption_executor import scheduling

pytestmark = pytest.mark.slow
GPU = "example.org/gpu"


@asynccontextmanager
async def extended(api, verbs, *, tls=None, **config):
    """Yield a cluster of nodes a, b and c. verbs: a verb to a function from request to answer."""

    async def serve(reader, writer):
        with suppress(asyncio.IncompleteReadError, OSError, asyncio.CancelledError), closing(writer):
            while head := await reader.readuntil(b"\r\n\r\n"):
                request = json.loads(await reader.readexactly(int(head.lower().partition(b"content-length:")[2].split()[0])))
                answer = verbs[head.split()[1].decode().removeprefix("/x/")](request)
                body = json.dumps(await answer if asyncio.iscoroutine(answer) else answer).encode()
                writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))

    async with await asyncio.start_server(serve, "127.0.0.1", 0, ssl=tls) as server, scheduling(api, "a", "b", "c") as cluster:
        await cluster.stop()
        url = f"{'https' if tls else 'http'}://127.0.0.1:{server.sockets[0].getsockname()[1]}/x"
        extender = {"urlPrefix": url, "weight": 5, "nodeCacheCapable": True, **{f"{verb}Verb": verb for verb in verbs}, **config}
        cluster.task = asyncio.create_task(Scheduler(api.client, configuration({"extenders": [extender]})).run())
        yield cluster


async def event(cluster, reason):
    async def messages():
        return [each["message"] for each in (await cluster.client.list(EVENTS, "d")).items if each["reason"] == reason]

    return (await until(messages))[0]


async def gpu_pod(api, name):
    container = {"name": "c", "image": "i", "resources": {"limits": {GPU: "1"}}}
    await api.client.create(PODS, {"metadata": {"name": name, "namespace": "d"}, "spec": {"containers": [container]}})


@pytest.mark.parametrize("by_name", [True, False])
async def test_filter_and_prioritize_choose_the_node(api, by_name):
    def without_a(request):
        if by_name:
            return {"nodenames": [name for name in request["NodeNames"] if name != "a"]}
        return {"Nodes": {"items": [each for each in request["Nodes"]["items"] if each["metadata"]["name"] != "a"]}}

    verbs = {"filter": without_a, "prioritize": lambda _: [{"Host": "a", "Score": 10}, {"host": "c", "score": 5}]}
    async with extended(api, verbs, nodeCacheCapable=by_name) as cluster:
        for name in "pqr":
            await cluster.pod(name, cpu="300m")
        assert [await cluster.on_node(name) for name in "pqr"] == ["c"] * 3


async def test_more_nodes_are_shown_until_one_passes(api, monkeypatch):
    monkeypatch.setattr(extender_cycle, "MIN_NODES", 1)
    shown = []
    verbs = {"filter": lambda request: shown.append(request["NodeNames"]) or {"NodeNames": request["NodeNames"] * (len(shown) == 3)}}
    async with extended(api, verbs) as cluster:
        await cluster.pod("p")
        assert [await cluster.on_node("p")] == shown[2]


async def test_the_reasons_of_an_extender_are_in_the_message(api):
    answer = {"NodeNames": [], "FailedNodes": {"a": "too warm", "b": "too warm"}, "FailedAndUnresolvableNodes": {"c": "too old"}}
    async with extended(api, {"filter": lambda _: answer}) as cluster:
        await cluster.pod("p")
        await until(lambda: cluster.message("p"))
        assert cluster.message("p").startswith("0/3 nodes are available: 1 too old, 2 too warm. preemption: 0/3")


async def test_other_pods_do_not_wait_for_an_extender_that_manages_a_resource(api):
    asked, go = asyncio.Event(), asyncio.Event()

    async def slowly(request):
        asked.set()
        await go.wait()
        return {"NodeNames": ["b"]}

    async with extended(api, {"filter": slowly}, managedResources=[{"name": GPU, "ignoredByScheduler": True}]) as cluster:
        await gpu_pod(api, "gpu")
        await patience.wait_for(asked.wait(), 10)
        await cluster.pod("plain")
        assert await cluster.on_node("plain")
        go.set()
        assert await cluster.on_node("gpu") == "b"


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (lambda _: {"Error": "out of order"}, "out of order"),
        (lambda _: [1], "is not valid extender/v1"),
        (lambda _: {"NodeNames": ["z"]}, "which it was not given"),
        (lambda _: asyncio.sleep(1), "no answer within 0.3 s"),
    ],
)
async def test_a_failing_extender_keeps_the_pod_waiting(api, answer, expected):
    async with extended(api, {"filter": answer}, httpTimeout="300ms") as cluster:
        await cluster.pod("p")
        assert expected in await event(cluster, "FailedScheduling")
        assert not cluster.node("p")


async def test_an_ignorable_extender_that_fails_is_skipped(api):
    async with extended(api, {"filter": lambda _: {"Error": "out of order"}}, ignorable=True) as cluster:
        await cluster.pod("p")
        assert await cluster.on_node("p")


async def test_an_extender_binds(api):
    async def bind(request):
        binding = {
            "metadata": {"name": request["PodName"], "namespace": "d", "uid": request["PodUID"]},
            "target": {"name": request["Node"]},
        }
        binding["metadata"]["annotations"] = {"bound-by": "extender"}
        await api.client.create(PODS, binding, subresource="binding", name=request["PodName"])
        return {}

    async with extended(api, {"bind": bind}) as cluster:
        await cluster.pod("p")
        assert f"to {await cluster.on_node('p')}" in await event(cluster, "Scheduled")
        assert cluster.get("p")["metadata"]["annotations"] == {"bound-by": "extender"}


async def test_the_end_of_a_slow_binding_does_not_drop_a_new_pod_of_the_same_name(api):
    asked, go = [], asyncio.Event()

    async def bind(request):
        asked.append(request["PodUID"])
        await go.wait()
        return {}

    async with extended(api, {"bind": bind}) as cluster:
        await cluster.pod("p")
        await until(lambda: asked)
        await cluster.end("p")
        await cluster.pod("p", cpu="2")
        await until(lambda: cluster.message("p"))
        go.set()
        await event(cluster, "Scheduled")
        await cluster.add_node("large", "2")
        await until(lambda: len(asked) == 2)
        assert asked[1] == cluster.get("p")["metadata"]["uid"]


async def test_an_extender_chooses_among_the_candidates_of_a_preemption(api):
    verbs = {"preempt": lambda request: {"NodeNameToMetaVictims": {"c": request["NodeNameToMetaVictims"]["c"]}}}
    async with extended(api, verbs) as cluster:
        for where, priority in (("a", "low"), ("b", "low"), ("c", "mid")):
            await cluster.pod(f"on-{where}", priority, nodeName=where)
        await cluster.pod("p", "high")
        await until(lambda: cluster.going("on-c"))
        assert (cluster.nominated("p"), cluster.going("on-a"), cluster.going("on-b")) == ("c", False, False)


@pytest.mark.parametrize("server_name", ["extender", "other"])
async def test_both_sides_of_tls_are_verified(api, tmp_path, server_name):
    authority = Authority.create("test")
    authority.issue("extender", hosts=["extender"]).write(tmp_path, "server")
    authority.issue("scheduler").write(tmp_path, "client")
    (tmp_path / "ca.crt").write_bytes(authority.cert_pem)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=tmp_path / "ca.crt")
    tls.load_cert_chain(tmp_path / "server.crt", tmp_path / "server.key")
    tls.verify_mode = ssl.CERT_REQUIRED
    files = {key: str(tmp_path / name) for key, name in (("caFile", "ca.crt"), ("certFile", "client.crt"), ("keyFile", "client.key"))}
    async with extended(
        api, {"filter": lambda _: {"NodeNames": ["b"]}}, tls=tls, tlsConfig={**files, "serverName": server_name}
    ) as cluster:
        await cluster.pod("p")
        if server_name == "extender":
            assert await cluster.on_node("p") == "b"
        else:
            assert "certificate verify failed" in await event(cluster, "FailedScheduling")

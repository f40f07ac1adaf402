"""Watch tracker: a write takes seats, and keeps them, by the number of watches to notify."""

import asyncio
from contextlib import ExitStack

import aiohttp
import pytest
from prometheus_client import CollectorRegistry

from moorings_core.base import patience
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.kubernetes.api.flowcontrol.bootstrap_config import objects
from moorings_core.kubernetes.api.flowcontrol.priority_and_fairness import FlowControl
from moorings_core.kubernetes.api.flowcontrol.watch_tracker import WatchTracker
from moorings_core.kubernetes.api.flowcontrol.work_estimates import write_seats
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_testing import until

ANN = User("ann", ("system:authenticated",))


def maps(namespace="", name="", plural="configmaps", subresource=""):
    return RequestInfo("", "v1", plural, namespace, name, subresource)


@pytest.mark.parametrize(
    ("watch", "query", "woken"),
    [
        (maps(), {}, True),
        (maps("d"), {}, True),
        (maps("d", "x"), {}, True),
        (maps("d"), {"fieldSelector": "metadata.name=x"}, True),
        (maps("d"), {"fieldSelector": "metadata.name=y"}, False),
        (maps("d"), {"fieldSelector": "metadata.name!=x"}, True),
        (maps("d"), {"fieldSelector": "what is this"}, True),
        (maps("d", "y"), {}, False),
        (maps("e"), {}, False),
        (maps("d", plural="secrets"), {}, False),
        (RequestInfo("example.com", "v1", "configmaps"), {}, False),
    ],
)
def test_watches_of_object_namespace_and_cluster_are_counted_for_a_write(watch, query, woken):
    watched = WatchTracker()
    with watched.track(watch, query):
        assert watched.interested_watches(maps("d", "x")) == woken
    assert watched.interested_watches(maps("d", "x")) == 0


def test_watches_by_node_name_are_not_counted_for_pods_of_other_nodes():
    watched, pods = WatchTracker(), maps(plural="pods")
    with watched.track(pods, {"fieldSelector": "spec.nodeName=n"}), watched.track(pods, {"fieldSelector": "spec.nodeName="}):
        assert watched.interested_watches(maps("d", "p", "pods")) == 1


@pytest.mark.parametrize(
    ("watches", "most", "seats", "seconds"),
    [
        (9, 10, 1, 0.0),
        (10, 10, 1, 0.005),
        (11, 10, 2, 0.005),
        (100, 10, 10, 0.005),
        (1000, 10, 10, 0.05),
        (1000, 100, 10, 0.05),
        (100, 2, 2, 0.025),
    ],
)
def test_a_write_takes_a_seat_for_ten_watches_or_fewer_seats_for_longer(watches, most, seats, seconds):
    assert write_seats(maps("d"), watches, most) == (seats, pytest.approx(seconds))


def test_a_token_request_notifies_no_watches():
    assert write_seats(maps("d", "a", "serviceaccounts", "token"), 1000, 10) == (1, 0.0)


async def test_a_write_s_seats_are_released_after_its_watchers_are_notified(api):
    await create_missing(api.client, objects())
    flows = FlowControl(api.core.cache, CollectorRegistry())
    flows.start()
    with ExitStack() as watches:
        for _ in range(25):
            watches.enter_context(flows.watch_tracker.track(maps(), {}))
        read, write = await flows.enter(ANN, "get", maps("d", "x"), ""), await flows.enter(ANN, "update", maps("d", "x"), "")
    level = write.flow.level
    assert (read.width, read.latency, write.width, write.latency, level.executing) == (1, 0.0, 3, 0.005, 4)
    read.leave()
    write.leave()
    write.leave()
    assert level.executing == 3
    await until(lambda: not level.executing)


def test_watch_events_are_counted_and_initial_lists_timed():
    watched = WatchTracker()
    with watched.track(maps(), {"sendInitialEvents": "true"}) as sent:
        for event, size in (("ADDED", 2000), ("BOOKMARK", 100), ("BOOKMARK", 100)):
            sent(event, size)
    families = [*watched.events.collect(), *watched.lists.collect()]
    found = {sample.name: sample for family in families for sample in family.samples if "le" not in sample.labels}
    assert found["apiserver_watch_events_total"].value == 3 and found["apiserver_watch_events_sizes_sum"].value == 2200
    lists = found["apiserver_watch_list_duration_seconds_count"]
    assert (lists.value, lists.labels) == (1, {"group": "", "version": "v1", "resource": "configmaps", "scope": "cluster"})


@pytest.mark.slow
async def test_a_watch_is_counted_while_it_is_served(tmp_path):
    signer = TokenSigner.load_or_create(tmp_path / "sa.key", "test")
    options = ServerOptions(ClusterConfig(), "", signer, "127.0.0.1", tokens={"t": User("root", ("system:masters",))})
    server = ApiServer(options, await MemoryStore.open(tmp_path, {}))
    port = await server.start("127.0.0.1", 0)
    watched = server._flows.watch_tracker

    async def until(count):
        async with patience.timeout(10):
            while watched.interested_watches(maps("d", "x")) != count:
                await asyncio.sleep(0.005)

    try:
        async with aiohttp.ClientSession(f"http://127.0.0.1:{port}", headers={"Authorization": "Bearer t"}) as session:
            path = "/api/v1/namespaces/d/configmaps?watch=true&resourceVersion=0"
            async with session.get(path) as first, session.get(f"{path}&timeoutSeconds=1") as second:
                assert (first.status, second.status) == (200, 200)
                await until(2)
                await second.read()
                await until(1)
        await until(0)
    finally:
        await server.close()

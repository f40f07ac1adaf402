"""Which pods wait with their stop signal, for what, and for how long."""

import asyncio
import time
import types

import pytest

from moorings_core.base import patience
from moorings_core.client.resources import ENDPOINT_SLICES
from moorings_core.kernel.inbound_traffic import Connection
from moorings_core.kubernetes.kubelet import endpoint_drain
from moorings_core.kubernetes.kubelet.endpoint_drain import EndpointDrain
from moorings_core.kubernetes.kubelet.endpoint_drain_plan import idle_seconds, served_ports, time_limit
from moorings_core.kubernetes.kubelet.handlers import HandlerResult
from moorings_core.kubernetes.kubelet.termination import Terminator
from moorings_testing import endpoint_slice, pod, service, until

from . import builders

LONG = 60


def web(ready=True):
    made = pod(labels={"app": "web"}, ready=ready, metadata={"uid": "u"})
    made["spec"]["containers"][0]["ports"] = [{"name": "http", "containerPort": 8080}]
    return made


@pytest.mark.parametrize(("timeout", "grace", "limit"), [(2, 30, 2), (0, 30, 0), (2, 0, 0), (2, 1, 0), (2, 2, 0), (2, 3, 1), (60, 30, 15)])
def test_the_wait_leaves_containers_most_of_their_grace_period(timeout, grace, limit):
    assert time_limit(timeout, grace) == limit


def test_target_ports_are_found_by_number_and_by_name():
    ports = [{"port": 80, "targetPort": "http"}, {"port": 53, "protocol": "UDP"}, {"port": 1, "targetPort": "other"}]
    assert served_ports(web(), [service("web", ports=ports)]) == {"web": [("TCP", 8080), ("UDP", 53)]}


@pytest.mark.parametrize(
    ("ready", "other"),
    [
        (False, service("web")),
        (True, service("shop")),
        (True, service("web", selector={})),
        (True, service("web", publishNotReadyAddresses=True)),
        (True, service("web", type="ExternalName")),
        (True, service("web", ports=[{"port": 80, "targetPort": "other"}])),
    ],
)
def test_nothing_is_waited_for_where_no_traffic_would_end(ready, other):
    assert served_ports(web(ready), [other]) == {}


def test_a_request_without_an_answer_is_traffic_for_a_while():
    assert idle_seconds([]) > LONG
    assert idle_seconds([Connection(received=3, sent=2.9), Connection(received=1, sent=1)]) == 1
    assert idle_seconds([Connection(received=1, sent=4)]) == 0
    assert idle_seconds([Connection(received=20, sent=21)]) == 20


class Drained:
    """A pod behind the Services a and b, whose traffic is quiet as soon as it is looked at."""

    def __init__(self, api, monkeypatch):
        self.api, self.slices, self.looked = api, {}, False
        self.services = [service(name, selector={"app": "web"}) for name in "ab"]
        monkeypatch.setattr(endpoint_drain, "quiet", self.quiet)
        monkeypatch.setattr(endpoint_drain, "RETRY_SECONDS", 0.01)

    async def quiet(self, pid, ports, seconds):
        self.looked = True

    async def sandbox_pid(self, sandbox):
        return 1

    async def write(self, name, ready):
        made = endpoint_slice(name, ready=ready)
        made["endpoints"][0]["targetRef"] = {"kind": "Pod", "name": "pod", "uid": "u"}
        write = self.api.client.update if name in self.slices else self.api.client.create
        self.slices[name] = await write(ENDPOINT_SLICES, self.slices.get(name, made) | {"endpoints": made["endpoints"]})
        return self.slices[name]["metadata"]["resourceVersion"]

    def start(self, version, limit=LONG):
        return asyncio.create_task(EndpointDrain(self.api.client, self, lambda: self.services, web(), "s", version).wait(limit))


@pytest.fixture
async def drained(api, monkeypatch):
    made = Drained(api, monkeypatch)
    await made.write("a", True)
    made.version = await made.write("b", True)
    return made


async def goes_on(task):
    return not (await asyncio.wait([task], timeout=0.05))[0]


@pytest.mark.parametrize("restarted", [False, True])
async def test_traffic_is_looked_at_once_every_service_has_withdrawn_the_pod(drained, restarted):
    await drained.write("a", False)
    waiting = drained.start("" if restarted else drained.version)
    assert await goes_on(waiting) and not drained.looked
    await drained.write("b", False)
    await patience.wait_for(waiting, 10)
    assert drained.looked


async def test_deleted_slices_and_services_are_not_waited_for(drained):
    waiting = drained.start(drained.version)
    await drained.api.client.delete(ENDPOINT_SLICES, "a-1", "default")
    assert await goes_on(waiting)
    del drained.services[1]
    await patience.wait_for(waiting, 10)


async def test_slices_that_never_change_cost_the_limit(drained):
    await patience.wait_for(drained.start(drained.version, limit=0.05), 10)
    assert not drained.looked


async def test_where_traffic_can_not_be_seen_the_whole_limit_is_waited(drained):
    drained.services, drained.sandbox_pid, started = [], lambda sandbox: asyncio.sleep(0, 0), time.monotonic()
    await patience.wait_for(drained.start("", limit=0.05), 10)
    assert time.monotonic() - started >= 0.049


class Ending:
    """A pod with a preStop hook and a sidecar that is being stopped; hook and drain end when the test says so."""

    def __init__(self):
        self.signals, self.begun, self.ends = {}, set(), {"hook": asyncio.Event(), "drain": asyncio.Event()}
        events = types.SimpleNamespace(event=lambda *words, **more: None)
        self.terminator = Terminator(self, self, None, None, None, events, lambda pod: asyncio.sleep(0, ""))
        main = builders.container(lifecycle={"preStop": {"sleep": {"seconds": 1}}})
        made = builders.pod(main, initContainers=[builders.sidecar("side")])
        observed = builders.observed(builders.run(), builders.run("side"))
        self.task = asyncio.create_task(self.terminator.stop_all(made, observed, LONG, lambda: self.step("drain")))

    async def step(self, name):
        self.begun.add(name)
        await self.ends[name].wait()

    async def hook(self, *words):
        await self.step("hook")
        return HandlerResult(True, "")

    async def stop_container(self, container, grace):
        self.signals[container] = grace


@pytest.mark.parametrize(("first", "second"), [("hook", "drain"), ("drain", "hook")])
async def test_hook_and_drain_run_side_by_side_within_the_grace_period(first, second):
    ending = Ending()
    await until(lambda: ending.begun == {"hook", "drain"}, "both have begun")
    ending.ends[first].set()
    assert await goes_on(ending.task) and not ending.signals
    ending.ends[second].set()
    await patience.wait_for(ending.task, 10)
    assert list(ending.signals) == ["main-0", "side-0"] and ending.signals["main-0"] < LONG - 0.04


async def test_a_forced_deletion_ends_a_drain():
    ending = Ending()
    await until(lambda: "drain" in ending.begun, "it has begun")
    ending.terminator.shorten("u", 0)
    await patience.wait_for(ending.task, 10)
    assert list(ending.signals) == ["main-0", "side-0"]

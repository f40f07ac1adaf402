"""Backends written for the release of 94d2a0b work as they are: each port had a factory with a signature of its own."""

import asyncio
from pathlib import Path

import pytest
from tests.support.packages import importable, install

from moorings_cni.backend import Backend
from moorings_cni.component import CniComponent
from moorings_core.config.backends import BrokenBackend, UnknownBackend, check, create, load
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.network import NetworkBackend
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import ProxySettings, StandaloneProxy
from moorings_core.ports.runtime import Features, RuntimeContext, RuntimeFailure
from moorings_core.ports.server import ServerContext
from moorings_core.ports.store import StoreContext

PLACE = Path("/nowhere")
NODE = NodeContext("n1", (), None, ClusterConfig(), PLACE, PLACE)
OLD = """
from typing import Any
from moorings_core.ports.cloud import CloudBackend, CloudController, Disk, Instance, LoadBalancer, Operation, Part, Route
from moorings_core.ports.node import NodeComponent, NodeComponentFactory, NodeContext

async def store(directory, parameters):
    return "store", directory, parameters

class Runtime:
    def __init__(self, *given):
        self.given = given

    async def version(self):
        return "1.0"

def runtime(socket, parameters):
    return Runtime(socket, parameters)

def component(context: NodeContext, parameters) -> NodeComponent:
    return "component", context, parameters

dns: NodeComponentFactory = component

def proxy(context, parameters):
    return "proxy", context, parameters

proxy.make = lambda settings: ("rules", settings)

class Network:
    def __call__(self, context, parameters):
        return "cni server", context, parameters
    def transport(self, context, parameters):
        return "transport", context, parameters

network = Network()

class Machines(Part[Instance]):
    async def actual(self) -> list[Instance]:
        return [Instance("id", "n1")]

class Cloud(CloudBackend):
    instances = Machines()
    routes = load_balancers = disks = None
    def node_component(self, context):
        return "speaker", context
    def controller(self, client, config) -> CloudController | None:
        return "controller", client, config

cloud: CloudBackend = Cloud()
nothing = 7
"""
ENTRY_POINTS = "".join(
    f"[moorings.{port}]\nold = released:{name}\n"
    for port, name in {
        "store": "store", "runtime": "runtime", "network": "network", "proxy": "proxy", "dns": "dns", "storage": "component",
        "cloud": "cloud", "addon": "nothing",
    }.items()
)  # fmt: skip


@pytest.fixture(autouse=True)
def released(tmp_path):
    """The installed package `released`."""
    install(tmp_path, "released", OLD, ENTRY_POINTS + "missing = released:missing\n")
    with importable(tmp_path):
        yield


def test_a_store_is_given_its_directory_and_a_runtime_its_socket():
    assert asyncio.run(create("store", "old", StoreContext(PLACE), {"a": 1})) == ("store", PLACE, {"a": 1})
    assert create("runtime", "old", RuntimeContext(PLACE), {"a": 1}).given == (PLACE, {"a": 1})


def test_a_transport_of_another_package_is_a_network_that_can_be_called():
    """As a package does that wraps one. Source: cni/README.md of that release, "Writing a transport"."""
    made = Backend(lambda context, parameters: ("transport", context))
    assert type(made(NODE, {})) is type(made.create(NODE, {})) is CniComponent
    assert made.transport(NODE, {}) == ("transport", NODE)


async def test_a_runtime_does_the_least_for_methods_that_came_later():
    runtime = create("runtime", "old", RuntimeContext(PLACE), {})
    assert (await runtime.version(), await runtime.features(), await runtime.sandbox_image("s")) == ("1.0", Features(), "")
    with pytest.raises(RuntimeFailure) as refused:
        await runtime.reopen_log("c")
    assert refused.value.code == "UNIMPLEMENTED"


def test_components_of_a_node_are_created():
    assert create("dns", "old", NODE, {}) == create("storage", "old", NODE, {}) == ("component", NODE, {})
    assert create("network", "old", NODE, {}) == ("cni server", NODE, {})
    assert create("proxy", "old", NODE, {}) == ("proxy", NODE, {})


def test_what_a_backend_can_do_besides_is_found():
    network, proxy = load("network", "old"), load("proxy", "old")
    assert isinstance(network, NetworkBackend) and network.transport(NODE, {}) == ("transport", NODE, {})
    settings = ProxySettings()
    assert isinstance(proxy, StandaloneProxy) and proxy.standalone(settings) == ("rules", settings)
    assert not isinstance(load("storage", "old"), NetworkBackend | StandaloneProxy)
    check("network", "old", {})


def test_a_cloud_has_a_component_in_both_places():
    assert create("cloud", "old", NODE, {}) == ("speaker", NODE)
    assert create("cloud", "old", ServerContext("client", NODE.config), {}) == ("controller", "client", NODE.config)


def test_what_is_no_backend_is_named():
    with pytest.raises(BrokenBackend, match=r"addon backend 'old' \(released:nothing\) has no function create\(context, parameters\)"):
        load("addon", "old")
    with pytest.raises(
        BrokenBackend, match=r"the addon backend 'missing' \(released:missing\) can't be imported: .*no attribute 'missing'"
    ):
        load("addon", "missing")
    with pytest.raises(UnknownBackend, match="no addon backend 'other'; installed: missing, old"):
        load("addon", "other")

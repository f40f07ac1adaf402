"""What a backend makes derives from the base class of its port, which has the defaults of optional methods."""

from pathlib import Path

import pytest

from moorings_cloud.engine.infrastructure import infrastructure
from moorings_core.config.backends import create
from moorings_core.network.transport_keeper import create_transport
from moorings_core.ports.backend import Unsupported
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.network import Peer, PeerChange
from moorings_core.ports.node import NodeContext
from moorings_core.ports.store import StoreContext
from moorings_testing.contracts.backends import make_dns
from tests.support.packages import importable, install

NODE = NodeContext("n1", (), None, ClusterConfig(), Path("/nowhere"), Path("/nowhere"))
PACKAGE = """
from moorings_cni.backend import Backend
from moorings_core.ports.network import Transport

class Loose:
    name = "raft"
    def overhead(self, addresses): return 0
    async def accept(self, own, peers): ...
    async def carry(self, own, peers): ...
    async def withdraw(self): ...

class Raft(Loose, Transport): ...

raft = Backend(lambda context, parameters: Raft())
loose = Backend(lambda context, parameters: Loose())

class Plain:
    def create(self, context, parameters): return self
    async def run(self): ...

class Configurable(Plain):
    def configure(self, *arguments): ...

plain = Plain()
configurable = Configurable()

async def create(context, parameters):
    return Loose()
"""


@pytest.fixture(autouse=True)
def rafts(tmp_path):
    components = "plain = rafts:plain\nconfigurable = rafts:configurable\n"
    networks = f"[moorings.network]\nraft = rafts:raft\nloose = rafts:loose\n{components}"
    install(tmp_path, "rafts", PACKAGE, f"{networks}[moorings.dns]\n{components}[moorings.store]\nloose = rafts\n")
    with importable(tmp_path):
        yield


async def test_a_transport_with_only_the_required_methods_claims_nothing_more():
    transport = create_transport(NODE, NetworkConfig(backend="raft"))
    own = Peer("n1", (), ())
    assert (transport.encrypts, transport.tunnelled(own, ()), transport.own_annotations) == (False, None, None)
    assert await transport.change_peers(PeerChange(), carries=True) is False
    with pytest.raises(Unsupported):
        await transport.route_probes(own, {})


async def test_a_class_without_its_base_is_refused_with_the_remedy(tmp_path):
    with pytest.raises(MooringsError, match=r"rafts.Loose has to derive from moorings_core.ports.network.Transport"):
        create_transport(NODE, NetworkConfig(backend="loose"))
    with pytest.raises(MooringsError, match=r"rafts.Loose has to derive from moorings_core.ports.store.Store"):
        await create("store", "loose", StoreContext(tmp_path), {})


@pytest.mark.parametrize(("port", "base"), [("network", "ReconfigurableNetwork"), ("dns", "ReconfigurableDns")])
def test_a_component_needs_its_base_only_for_optional_methods(port, base):
    assert type(create(port, "plain", NODE, {})).__name__ == "Plain"
    with pytest.raises(MooringsError, match=rf"rafts.Configurable has to derive from moorings_core.ports.{port}.{base}"):
        create(port, "configurable", NODE, {})


def test_a_resource_type_without_its_base_is_refused():
    with (
        pytest.raises(MooringsError, match=r"object has to derive from moorings_cloud.engine.provider.ResourceType"),
        infrastructure("raft", {"route": object()}),
    ):
        pass


def test_the_dns_contract_refuses_what_the_agent_refuses():
    with pytest.raises(MooringsError, match="has to derive from"):
        make_dns("rafts:configurable", NODE, {})

"""The network, the proxy and the storage of one small lab are swapped while they are in use, and a volume moves to another node."""

import pytest

from moorings_core.kernel import bpf
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.moves.writers import Writers

from . import places
from .echoes import SERVICE
from .load_parts import pages, stream
from .test_services_ebpf import answering, links
from .test_swap import DEVICES, route

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
RATE = 20
CLUSTER = """
storage: [{name: local, backend: hostpath, default: true}]
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture(scope="module")
def pods(lab):
    lab.apply(f"{places.web('echo', one='node-1', two='node-2')}\n---\n{SERVICE}")
    ready_pods = places.pods(lab, "default", "one", "two")
    lab.wait_for("both pods behind their Service", lambda: answering(lab, "one", "echo") == {"one", "two"}, timeout=90)
    return ready_pods


def swap_under_load(lab, pods, port, backend):
    client, server = pods
    service = lab.get("service", "echo")["spec"]["clusterIP"]
    parts = [pages(f"http://{service}:80/name", RATE), stream(f"{server.address}:7777")]
    with places.echoing([server]), lab.mixed_load(parts, client.source) as load:
        lab.moorings("swap", port, backend)
        load.wait_answers(RATE)
    assert load.failures == []


def test_the_network_is_swapped_without_a_failed_request(lab, pods):
    assert DEVICES["vxlan"] in route(lab, "node-1", pods[1].address)
    swap_under_load(lab, pods, "network", "routed")
    assert DEVICES["routed"] in route(lab, "node-1", pods[1].address)
    assert answering(lab, "one", "echo") == {"one", "two"}


def test_the_proxy_is_swapped_to_ebpf_without_a_failed_request(lab, pods):
    if reason := bpf.missing():
        pytest.skip(reason)
    assert links(lab, "node-1") == 0
    swap_under_load(lab, pods, "proxy", "ebpf")
    assert links(lab, "node-1") > 0
    assert answering(lab, "one", "echo") == {"one", "two"}


def test_the_storage_is_swapped_and_a_volume_changes_its_node_without_a_lost_write(lab):
    database = Writers(lab, "default").start(node="node-1")
    assert database.backend() == "hostpath"
    lab.moorings("swap", "storage", "local", "image")
    assert database.backend() == "image"
    assert database.has_every_record()
    (other_node,) = {"node-1", "node-2"} - {database.get("pod", "db-0")["spec"]["nodeName"]}
    database.moorings("move", "data-db-0", "--node", other_node)
    assert database.has_every_record()
    assert database.get("pod", "db-0")["spec"]["nodeName"] == other_node

"""One set of manifests, labs/examples/shop, does the same on every cloud: real packets from outside, real disks."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.cloud_labs.bare_metal import BareMetal
from tests.cloud_labs.edge import CLIENT, OTHER_CLIENT, Caller
from tests.cloud_labs.endpoint import Endpoint
from tests.cloud_labs.gce_like import GceLike
from tests.cloud_labs.place import KINDS, SHOP, place

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
ORDER = "/cgi-bin/order?apples"
COLUMNS = "topology.kubernetes.io/zone,node.kubernetes.io/instance-type"
SWAP_SECONDS = 200
PLACES = [pytest.param(each, id=each.name, marks=[] if each is GceLike else pytest.mark.cloud_labs) for each in KINDS]
"""`make test` runs the one without a marker"""


@pytest.fixture(scope="module", params=PLACES)
def shop(request, tmp_path_factory):
    """A running shop, of which its cloud has nothing in the end."""
    with place(request.param, tmp_path_factory.mktemp("cloud")) as found:
        found.lab.kubectl("apply", "-f", str(SHOP))
        is_open(found)
        yield found
        print(f"error of the edge: {found.edge.error}\n{found.cloud.fabric()}\nhealthy: {found.edge.healthy}")
        found.lab.kubectl("delete", "-f", str(SHOP))
        found.lab.kubectl("delete", "pvc", "--all")
        found.lab.wait_for("nothing in the cloud", lambda: is_gone(found), timeout=60)


def is_gone(shop):
    """Return True once the cloud has nothing of the shop. Raises LookupError with what is left."""
    if left := shop.cloud.left():
        raise LookupError(left)
    return True


def is_open(shop):
    """Wait until all pods of the shop are ready."""
    for name in ("deployment/shop", "statefulset/orders"):
        done = shop.lab.kubectl("rollout", "status", name, "--timeout=100s", timeout=110, check=False)
        if done.returncode:
            found = shop.lab.kubectl("describe", "pods,volumeattachments", check=False).stdout
            pytest.fail(f"{name}: {done.stderr}\ndisks of the cloud: {shop.cloud.disks()}\n{found}")


def order(shop, source=CLIENT):
    """Return the client and the pod of an order that was kept, ("", "") where it was not."""
    answer = re.fullmatch(r"(\S+) asked (\S+)\norders-\d keeps \d+\n", shop.edge.ask(shop.address(), ORDER, source, timeout=6))
    return (answer[1], answer[2]) if answer else ("", "")


def pods(shop, app):
    """Return the nodes of an app's pods, by name."""
    return {each["metadata"]["name"]: each["spec"]["nodeName"] for each in shop.lab.get("pods", "-l", f"app={app}")["items"]}


def test_every_pod_sees_the_addresses_of_clients_outside(shop):
    shop.lab.wait_for("an order", lambda: order(shop)[0], timeout=60)
    if shop.cloud.url:
        shop.lab.wait_for("two healthy nodes", lambda: len(shop.edge.healthy) == 2)
        orders = [order(shop) for _ in range(20)]
        assert {pod for _, pod in orders} == set(pods(shop, "shop"))
    else:
        orders = [order(shop)]  # one node answers for an address
    assert {client for client, _ in orders} == {CLIENT}


def test_kubectl_shows_addresses_volumes_zones_and_types(shop):
    (ingress,) = shop.ingress()
    shown = shop.lab.kubectl("get", "svc,pvc,nodes", "-o", "wide", "-L", COLUMNS).stdout
    print(shown)
    assert next(iter(ingress.values())) in shown
    assert len(re.findall(r"data-orders-\d +Bound +pvc-\S+ +1Gi", shown)) == 2
    nodes = shop.lab.get("nodes")["items"]
    assert {each["metadata"]["name"]: each["status"]["addresses"][0]["address"] for each in nodes} == shop.cloud.nodes
    for each in nodes:
        zone, kind = (each["metadata"]["labels"][name] for name in COLUMNS.split(","))
        assert re.search(rf"node/{each['metadata']['name']} .* {zone} +{kind}\n", shown)
        assert each["spec"].get("providerID", "").partition(":")[0] == (shop.cloud.backend if shop.cloud.url else "")


def test_source_ranges_hold(shop):
    assert order(shop, OTHER_CLIENT)[0] == OTHER_CLIENT
    limit = '{"spec": {"loadBalancerSourceRanges": ["%s/32"]}}'
    shop.lab.kubectl("patch", "service", "shop", "-p", limit % CLIENT)
    shop.lab.wait_for("others to be kept out", lambda: not shop.edge.ask(shop.address(), "/", OTHER_CLIENT, timeout=0.5))
    assert order(shop)[0] == CLIENT
    shop.lab.kubectl("patch", "service", "shop", "-p", '{"spec": {"loadBalancerSourceRanges": null}}')
    shop.lab.wait_for("others to be let in", lambda: order(shop, OTHER_CLIENT)[0])


def test_orders_outlive_their_pod_and_only_the_shop_reaches_them(shop):
    before = shop.lab.exec("orders-0", "cat", "/data/orders").stdout
    assert "apples\n" in before
    question = ("timeout", "2", "wget", "-qO-", "http://orders-0.orders:8080/cgi-bin/keep?pears")
    assert shop.lab.exec("orders-1", *question, check=False).stdout == ""
    assert shop.lab.exec(next(iter(pods(shop, "shop"))), *question).stdout.startswith("orders-0 keeps")
    shop.lab.kubectl("delete", "pod", "orders-0")
    is_open(shop)
    assert shop.lab.exec("orders-0", "cat", "/data/orders").stdout == f"{before}pears\n"


def test_a_node_that_dies_is_left(shop):
    lost = list(shop.cloud.nodes)[-1]
    others = {pod for pod, node in pods(shop, "shop").items() if node != lost}
    shop.lab.moorings("node", "poweroff", lost)
    try:
        shop.lab.wait_for("only live nodes to be asked", lambda: all(order(shop)[1] in others for _ in range(10)), timeout=60)
    finally:
        shop.lab.moorings("node", "start", lost)
    is_open(shop)
    shop.lab.wait_for("an order", lambda: order(shop)[0], timeout=60)


@pytest.mark.cloud_labs
@pytest.mark.parametrize("shop", [pytest.param(BareMetal, id=BareMetal.name)], indirect=True)
def test_a_running_shop_moves_to_another_cloud_and_back(shop):
    old = shop.address()
    with (
        GceLike(shop.layout) as gce,
        Endpoint(gce.url, shop.layout.address(254)) as endpoint,
        ThreadPoolExecutor(1) as background,
        Caller(shop.edge, old, "/") as first,
    ):
        shop.edge.cloud = gce
        given = [word for name, value in gce.parameters(endpoint.url).items() for word in ("-p", f"{name}={value}")]
        swap = background.submit(shop.lab.moorings, "swap", "cloud", "gce", *given, "--drain", "3", timeout=SWAP_SECONDS)
        (new,) = shop.lab.wait_for("a new address", lambda: [each["ip"] for each in shop.ingress() if each["ip"] != old], timeout=90)
        with Caller(shop.edge, new, "/") as second:
            print(swap.result().stdout)
        assert first.answered[0] < second.answered[0] < first.answered[-1], "both serve for a while"
        assert not [when for when in first.failed if when < second.answered[0]], "the old address answers until the new one does"
        assert not [when for when in second.failed if when > second.answered[0]], "the new address goes on"
        assert [each["ip"] for each in shop.ingress()] == [new]
        assert not shop.edge.ask(old, "/", timeout=0.5)
        leases = [each["metadata"]["name"] for each in shop.lab.get("leases", "-n", "kube-system")["items"]]
        assert not [each for each in leases if each.startswith("metal-")], "nothing is left of metal"
        shop.lab.moorings("swap", "cloud", "metal", "--drain", "1", timeout=SWAP_SECONDS)
        assert gce.left() == [], "nothing is left in the other cloud"
        shop.edge.cloud = shop.cloud
    shop.lab.wait_for("an order", lambda: order(shop)[0])

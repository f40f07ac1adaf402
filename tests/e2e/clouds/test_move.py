"""A running shop moves from metal to Compute Engine and back. No lab is like both, so the test runs the cloud's parts itself."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_labs.clouds.gce.identity import SERVER
from moorings_labs.lab import find_lab
from moorings_labs.like import client, cluster_file
from moorings_labs.like.gce import Gce
from moorings_labs.like.health_checks import HealthChecks
from moorings_labs.like.router import Router

from .platforms import SHOP, TWO_NODES, balancer_address

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(400)]
SWAP_SECONDS = 200


@contextmanager
def repeating(work, pause):
    ends = threading.Event()

    def repeat():
        while not ends.wait(pause):
            work()

    with ThreadPoolExecutor(1) as background:
        task = background.submit(repeat)
        try:
            yield
        finally:
            ends.set()
        task.result()


@contextmanager
def calling(lab, address):
    """Yield the times of the requests that were answered, and of the others."""
    answered, failed = [], []

    def call():
        began = time.monotonic()
        timeout = 10 if answered else 2  # brief until the address works, so that the time of its first answer is known
        (answered if lab.fetch(address, timeout=timeout) else failed).append(began)

    with repeating(call, 0.05):
        yield answered, failed


@contextmanager
def gce_around(lab):
    layout = lab.layout
    cloud = Gce(cluster_file.PARAMETERS["gce"], (layout.address(1), 0))
    cloud.double.caller = SERVER
    cloud.set_up(str(layout.subnet))
    for zone, name in zip(cloud.zones, ("node-1", "node-2", "server"), strict=True):
        cloud.add_node(name, lab.addresses[name], zone, is_server=False)
    everyone = {"sourceRanges": ["0.0.0.0/0"], "destinationRanges": [str(layout.subnet)], "allowed": [{"IPProtocol": "all"}]}
    cloud.double.add("global/firewalls", name="metal", network="global/networks/lab", **everyone)
    router = Router(layout, client.ADDRESS, has_guest_agent=True)
    checks = HealthChecks(layout)

    def follow():
        state = replace(cloud.state(), subnets=())
        checks.run({probe for frontend in state.frontends for probe in frontend.backends})
        router.follow(state, checks.healthy)

    call_in(f"/run/netns/{layout.switch}", lambda: cloud.serve(lambda: None))
    try:
        follow()  # before the first request: the firewall drops an answer if it has not seen the request
        with repeating(follow, 0.2):
            yield cloud
    finally:
        checks.close()
        cloud.double.__exit__()


def is_proxied(lab, node, address):
    return address in lab.node(node, "nft", "list", "set", "ip", "moorings_proxy", "lb_ips")


def test_a_running_shop_moves_to_another_cloud_and_back(make_lab):
    lab = make_lab({"lab": TWO_NODES}, like="metal")
    lab.kubectl("apply", "-f", str(SHOP))
    old = balancer_address(lab, "service", "shop")
    lab.kubectl("rollout", "status", "deployment/shop", "--timeout=80s")
    lab.wait_for("an answer", lambda: lab.fetch(old), timeout=60)

    def addresses():
        return [entry["ip"] for entry in lab.get("service", "shop")["status"]["loadBalancer"].get("ingress", [])]

    with gce_around(find_lab(lab.name)) as gce, ThreadPoolExecutor(1) as background, calling(lab, old) as (old_answered, old_failed):
        before = gce.resources()
        parameters = cluster_file.PARAMETERS["gce"] | {"endpoint": gce.double.url}
        given = [word for name, value in parameters.items() for word in ("-p", f"{name}={value}")]
        swap = background.submit(lab.moorings, "swap", "cloud", "gce", *given, "--drain", "10", timeout=SWAP_SECONDS)
        (new,) = lab.wait_for("a new address", lambda: set(addresses()) - {old}, timeout=90)
        # The double forwards at once, so one node can answer before the other knows the address.
        lab.wait_for("the address on each node", lambda: all(is_proxied(lab, node, new) for node in ("node-1", "node-2")))
        with calling(lab, new) as (new_answered, new_failed):
            swap.result()
        assert old_answered[0] < new_answered[0] < old_answered[-1], "both serve for a while"
        assert not [when for when in old_failed if when < new_answered[0]], "the old address answers until the new one does"
        assert not [when for when in new_failed if when > new_answered[0]], "the new address goes on"
        assert addresses() == [new]
        assert not lab.fetch(old, timeout=0.5)
        leases = [lease["metadata"]["name"] for lease in lab.get("leases", "-n", "kube-system")["items"]]
        assert not [name for name in leases if name.startswith("metal-")], "nothing is left of metal"
        lab.moorings("swap", "cloud", "metal", "--drain", "1", timeout=SWAP_SECONDS)
        assert gce.resources() == before, "nothing is left in the other cloud"
    lab.wait_for("an answer", lambda: lab.fetch(balancer_address(lab, "service", "shop")))

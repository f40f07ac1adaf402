"""Services of type LoadBalancer on bare metal: an address from the pool, one node that answers ARP for it, and failover."""

import contextlib
import json
import socket
import time
from collections.abc import Iterator

import pytest

from moorings_core.kernel.namespaces import call_in
from tests.support.traffic import ask_tcp

from . import places

pytestmark = pytest.mark.lab
FAILOVER_SECONDS, ANSWER_SECONDS, LISTEN_SECONDS = 5, 10, 0.5
ETH_P_ARP = 0x0806
SERVICE = """
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec:
  type: LoadBalancer
  {more}
  selector: {{app: echo}}
  ports: [{{port: 7, targetPort: 7777}}]
---
"""


def addresses(lab, namespace: str, service: str) -> list[str]:
    status = lab.get("service", service, "-n", namespace)["status"]
    return [i["ip"] for i in status.get("loadBalancer", {}).get("ingress", [])]


def given(lab, namespace: str, service: str) -> str:
    (address,) = lab.wait_for("an address", lambda: addresses(lab, namespace, service))
    return address


def who_has(place: places.Place, address: str) -> set[str]:
    """Ask by ARP, as any neighbour does, and return every MAC that answers until half a second after the first."""
    from scapy.layers.l2 import ARP, Ether

    found: set[str] = set()
    with call_in(place.netns, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))) as link:
        link.bind(("eth0", ETH_P_ARP))
        own = link.getsockname()[4]
        link.send(bytes(Ether(src=own, dst="ff:ff:ff:ff:ff:ff") / ARP(hwsrc=own, psrc=place.address, pdst=address)))
        end = time.monotonic() + ANSWER_SECONDS
        while (left := end - time.monotonic()) > 0:
            link.settimeout(left)
            with contextlib.suppress(TimeoutError):
                frame = Ether(link.recv(2048))
                if frame[ARP].op == 2 and frame[ARP].psrc == address and frame[ARP].pdst == place.address:
                    end = end if found else time.monotonic() + LISTEN_SECONDS
                    found.add(frame[ARP].hwsrc)
    return found


def mac(lab, node: str) -> str:
    (link,) = json.loads(lab.node(node, "ip", "-json", "link", "show", "eth0"))
    return link["address"]


def holder(lab, namespace: str, service: str, *, but: str = "") -> str:
    """Return the node that the Lease of a Service's address names, as soon as there is one, and not `but`."""
    uid = lab.get("service", service, "-n", namespace)["metadata"]["uid"]

    def named() -> str:
        found = lab.get("leases", "-n", "kube-system")["items"]
        holders = (each["spec"]["holderIdentity"] for each in found if each["metadata"]["name"] == f"metal-{uid}")
        return next((name for name in holders if name != but), "")

    return lab.wait_for("a Lease that says who answers", named)


def answers(place: places.Place, address: str) -> str:
    with contextlib.suppress(OSError):
        return ask_tcp(place.netns, address, 7, timeout=0.3)
    return ""


@contextlib.contextmanager
def powered_off(lab, node: str) -> Iterator[None]:
    """A node without power while the block runs; afterwards it is Ready again."""
    lab.moorings("node", "poweroff", node)
    try:
        yield
    finally:
        lab.moorings("node", "start", node)
        lab.kubectl("wait", "--for=condition=Ready", f"node/{node}", "--timeout=60s")


def test_a_service_gets_an_address_that_one_node_answers_for_and_that_moves_when_the_node_loses_power(lab, namespace):
    lab.apply(SERVICE.format(name="web", more="") + places.web("echo", one="node-1", two="node-2", three="node-3"), namespace)
    with places.outside(lab) as outside, places.echoing(places.pods(lab, namespace, "one", "two", "three")):
        address = given(lab, namespace, "web")
        config = lab.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"]
        assert f"{places.layout(lab).address(200)}-" in config, "the pool is in the cluster file"
        assert address in lab.kubectl("get", "service", "web", "-n", namespace).stdout, "kubectl shows it as EXTERNAL-IP"
        lab.wait_for("an answer from outside", lambda: answers(outside, address))
        first = holder(lab, namespace, "web")
        assert who_has(outside, address) == {mac(lab, first)}, "exactly one node answers"

        def who():
            return {answers(outside, address).partition("/")[2] for _ in range(30)}

        lab.wait_for("every pod to answer", lambda: who() == {"one", "two", "three"})
        with powered_off(lab, first):
            off = time.monotonic()
            lab.wait_for("the address to move", lambda: answers(outside, address), timeout=FAILOVER_SECONDS)
            print(f"moved within {time.monotonic() - off:.1f} s")
            second = holder(lab, namespace, "web", but=first)
            assert who_has(outside, address) == {mac(lab, second)}


def test_policy_local_is_answered_for_by_a_node_with_an_endpoint_and_keeps_the_clients_address(lab, namespace):
    lab.apply(SERVICE.format(name="web", more="externalTrafficPolicy: Local") + places.web("echo", two="node-2"), namespace)
    with places.outside(lab) as outside, places.echoing(places.pods(lab, namespace, "two")):
        address = given(lab, namespace, "web")
        lab.wait_for("an answer", lambda: answers(outside, address) == f"{outside.address}/two")
        assert holder(lab, namespace, "web") == "node-2"
        lab.apply(places.web("echo", three="node-3"), namespace)
        with places.echoing(places.pods(lab, namespace, "three")):
            lab.delete("pod", "two", namespace=namespace)
            lab.wait_for("the other node to answer", lambda: answers(outside, address) == f"{outside.address}/three")


POOL = """
apiVersion: metal.moorings.dev/v1beta1
kind: IPAddressPool
metadata: {{name: {name}}}
spec: {{addresses: [{address}/32], autoAssign: false}}
"""


def test_a_pool_that_is_created_later_gives_the_address_that_a_service_waits_for(lab, namespace):
    address = places.layout(lab).address(191)
    lab.apply(SERVICE.format(name="web", more=""), namespace)
    lab.kubectl("annotate", "service", "web", f"metallb.io/address-pool={namespace}", "--overwrite", "-n", namespace)
    try:
        lab.apply(POOL.format(name=namespace, address=address))
        lab.wait_for("the pool's address", lambda: addresses(lab, namespace, "web") == [address])
        shown = lab.wait_for("the pool's counts", lambda: lab.kubectl("get", "ipaddresspools", namespace).stdout)
        assert f'["{address}/32"]' in shown
    finally:
        lab.kubectl("delete", "ipaddresspool", namespace)
    assert addresses(lab, namespace, "web") == [address], "the Service keeps it"


def test_a_requested_address_is_exclusive_until_its_service_is_deleted(lab, namespace):
    wanted = places.layout(lab).address(239)
    annotation = {"metadata": {"annotations": {"moorings.dev/load-balancer-ips": wanted}}}
    lab.apply(SERVICE.format(name="first", more=f"loadBalancerIP: {wanted}"), namespace)
    assert given(lab, namespace, "first") == wanted
    lab.apply(SERVICE.format(name="second", more=f"loadBalancerIP: {wanted}"), namespace)
    lab.wait_for("the reason", lambda: f"{wanted} is in use" in lab.kubectl("get", "events", "-n", namespace).stdout)
    assert addresses(lab, namespace, "second") == []
    lab.kubectl("patch", "service", "first", "-n", namespace, "-p", json.dumps({"spec": {"type": "ClusterIP"}}))
    assert given(lab, namespace, "second") == wanted
    assert addresses(lab, namespace, "first") == []
    lab.delete("service", "second", namespace=namespace)
    lab.apply(SERVICE.format(name="third", more=""), namespace)
    lab.kubectl("patch", "service", "third", "-n", namespace, "-p", json.dumps(annotation))
    lab.wait_for("the wanted address", lambda: addresses(lab, namespace, "third") == [wanted])

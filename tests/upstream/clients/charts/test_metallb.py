"""MetalLB in place of the cloud backend: its controller gives an address, its speakers answer for it on the nodes' link."""

import json

import pytest

from moorings_labs.image.image_archive import Image
from tests.e2e.lab import places
from tests.support.traffic import ask_tcp

pytestmark = [pytest.mark.lab, pytest.mark.charts, pytest.mark.timeout(300)]
CLASS = "metallb.io/metallb"
VALUES = {"loadBalancerClass": CLASS, "frrk8s": {"enabled": False}}
POOL = """
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {{name: pool}}
spec: {{addresses: [{address}/32]}}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {{name: pool}}
spec: {{ipAddressPools: [pool]}}
"""


def test_a_service_has_an_address_that_answers_from_outside(lab, namespace, program, load, install):
    for name in ("controller", "speaker"):
        load(Image((f"quay.io/metallb/{name}:v0.16.2",), (), (f"/{name}",), {name: program(f"metallb-{name}")}))
    install("metallb", program("metallb-controller").with_name("metallb-controller-chart"), "metallb-system", VALUES)
    address = places.layout(lab).address(190)
    pool = POOL.format(address=address)
    # The controller is Ready before it has made its webhook's certificate. Source: its internal/k8s/k8s.go.
    lab.wait_for(
        "the webhook", lambda: lab.kubectl("create", "--dry-run=server", "-n", "metallb-system", "-f", "-", stdin=pool), timeout=90
    )
    lab.apply(pool, "metallb-system")
    ports = [{"port": 7, "targetPort": 7777}]
    spec = {"type": "LoadBalancer", "loadBalancerClass": CLASS, "selector": {"app": "echo"}, "ports": ports}
    lab.apply(places.web("echo", one="node-1"), namespace)
    lab.apply(json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "echo"}, "spec": spec}), namespace)
    with places.outside(lab) as outside, places.echoing(places.pods(lab, namespace, "one")):

        def answer() -> str:
            try:
                return ask_tcp(outside.netns, address, 7, timeout=1)
            except OSError:
                return ""

        assert lab.wait_for("an answer at the Service's address", answer, timeout=60).endswith("/one")
    assert lab.get("service", "echo", "-n", namespace)["status"]["loadBalancer"]["ingress"][0]["ip"] == address
    lab.kubectl("delete", "ipaddresspools.metallb.io/pool", "l2advertisement/pool", "-n", "metallb-system")

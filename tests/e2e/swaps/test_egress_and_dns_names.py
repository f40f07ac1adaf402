"""A floating egress address and custom DNS names in a lab, where nodes have only their own rights."""

import json

import pytest
import yaml

from moorings_core.base.component_helpers.egress_addresses import lease_metadata, lease_owner

from .egress_lab import egress_lab
from .services_lab import refusal

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(400)]


@pytest.fixture(scope="module")
def lab():
    with egress_lab() as started:
        yield started


def test_the_address_fails_over_and_is_released_when_no_node_may_hold_it(lab):
    cluster = lab.cluster

    def events(reason):
        return [event["message"] for event in cluster.get("events")["items"] if event["reason"] == reason]

    print(f"cut off for {lab.fail_over():.2f} s")
    assert "moves to another node" in events("EgressAddressAssigned")[0]
    cluster.kubectl("label", "nodes", "node-1", "node-2", "egress-")
    cluster.wait_for("the namespace is told", lambda: not lab.holder() and events("EgressAddressUnavailable"))
    held = ("nft", "list", "set", "inet", "moorings_net", "held4")
    cluster.wait_for("the last holder lets go", lambda: not any(lab.address in cluster.node(node, *held) for node in ("node-1", "node-2")))
    with lab.flow() as sock, pytest.raises(TimeoutError):
        sock.settimeout(0.5)
        sock.sendto(b"dropped", (lab.outside.address, 7777))
        sock.recv(100)
    cluster.kubectl("label", "node", "server", "egress=yes")
    with lab.flow() as sock:
        lab.longest_gap(sock, lambda: True)
    assert "overlaps the pool" in refusal(cluster, "cloud", "metal", "-p", f"pools=[{lab.address}]")


def test_a_node_creates_leases_only_for_listed_addresses(lab):
    namespace = lab.cluster.get("namespace", "default")
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": lease_metadata("metal-", "192.0.2.9", namespace)}
    result = lab.cluster.kubectl(
        "create", "--as=system:node:node-1", "--as-group=system:nodes", "-f-", stdin=json.dumps(lease), check=False
    )
    assert "only create leases for egress addresses" in result.stderr


def test_a_lease_outlives_one_of_its_namespaces_and_gets_no_other_owner(lab):
    cluster = lab.cluster

    def lease():
        return cluster.get("lease", f"metal-egress-{lab.address}", "-n", "kube-system")

    cluster.kubectl("create", "namespace", "billing")
    cluster.kubectl("annotate", "namespace", "billing", f"moorings.dev/egress-addresses={lab.address}")
    cluster.wait_for("both own the Lease", lambda: len(lease()["metadata"]["ownerReferences"]) == 2)
    before = lease()
    stranger = before["metadata"] | {"ownerReferences": [lease_owner(cluster.get("namespace", "kube-system"))]}
    as_holder = (f"--as=system:node:{lab.holder()}", "--as-group=system:nodes")
    result = cluster.kubectl("replace", *as_holder, "-f-", stdin=json.dumps(before | {"metadata": stranger}), check=False)
    assert "may only update the spec" in result.stderr
    cluster.kubectl("delete", "namespace", "billing", "--wait=false")
    cluster.wait_for("one owner is left", lambda: len(lease()["metadata"]["ownerReferences"]) == 1, 120)
    assert lease()["metadata"]["uid"] == before["metadata"]["uid"]


def test_dns_names_change_by_swap_and_by_apply(lab, tmp_path):
    cluster = lab.cluster

    def resolve(name):
        return cluster.exec("client", "nslookup", "-type=a", f"{name}.", check=False).stdout

    cluster.moorings(
        "swap", "dns", "builtin", "--host=nas.example=192.0.2.5", "--host=b.example=192.0.2.9", "--rewrite=a.example=nas.example"
    )
    assert "192.0.2.5" in resolve("a.example")
    assert "into a loop" in refusal(cluster, "dns", "builtin", "--rewrite=x.example=y.example", "--rewrite=y.example=x.example")
    cluster.moorings("swap", "dns", "builtin", "--host=b.example=")
    assert "192.0.2.5" in resolve("a.example") and "192.0.2.9" not in resolve("b.example")
    stored = yaml.safe_load(cluster.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"])
    stored["services"]["dns"]["hosts"] = {"nas.example": ["192.0.2.6"]}
    (tmp_path / "cluster.yaml").write_text(json.dumps(stored))
    cluster.moorings("apply", "-f", str(tmp_path / "cluster.yaml"))
    assert "192.0.2.6" in resolve("a.example")

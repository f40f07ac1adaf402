"""What resources of the double of Compute Engine do to each other, as Google's texts and its clients' reports say."""

from __future__ import annotations

import pytest

from moorings_labs.clouds.gce import FOREVER, OWNER, GceDouble

from .gce_asking import ask, done, refusal

ZONE = "zones/europe-west4-a"
REGION = "regions/europe-west4"
NODE = f"{ZONE}/instances/node-1"
PORTS = {"IPProtocol": "TCP", "portRange": "80"}


@pytest.fixture
def double():
    with GceDouble(caller=OWNER, check_answers=True) as running:
        running.add_instance("node-1")
        yield running


def pool(double, name="web"):
    return double.add(f"{REGION}/targetPools", name=name, instances=[NODE])["selfLink"]


def test_address_of_a_rule_becomes_static_and_ephemeral_again(double):
    done(ask(double, "POST", f"{REGION}/forwardingRules", {"name": "web", "target": pool(double)} | PORTS))
    address = double.get(f"{REGION}/forwardingRules/web")["IPAddress"]
    done(ask(double, "POST", f"{REGION}/addresses", {"name": "kept", "address": address}))
    assert double.get(f"{REGION}/addresses/kept")["status"] == "IN_USE"
    assert refusal(ask(double, "POST", f"{REGION}/addresses", {"name": "again", "address": address}))[0] == 409
    done(ask(double, "DELETE", f"{REGION}/addresses/kept"))
    assert double.get(f"{REGION}/forwardingRules/web")["IPAddress"] == address


def test_rules_share_an_address_only_on_different_ports(double):
    address = double.add(f"{REGION}/addresses", name="shared")
    rule = {"target": pool(double), "IPAddress": address["selfLink"]}
    done(ask(double, "POST", f"{REGION}/forwardingRules", rule | PORTS | {"name": "tcp"}))
    done(ask(double, "POST", f"{REGION}/forwardingRules", rule | PORTS | {"name": "udp", "IPProtocol": "UDP"}))
    assert refusal(ask(double, "POST", f"{REGION}/forwardingRules", rule | PORTS | {"name": "more", "portRange": "70-90"})) == (
        400,
        "invalid",
    )
    assert {rule["IPAddress"] for rule in double.list("forwardingRules")} == {address["address"]}
    foreign = rule | PORTS | {"name": "foreign", "IPAddress": "198.51.100.7"}
    assert refusal(ask(double, "POST", f"{REGION}/forwardingRules", foreign)) == (400, "invalid")


def test_rule_is_made_anew_for_nearly_every_change(double):
    done(ask(double, "POST", f"{REGION}/forwardingRules", {"name": "web", "target": pool(double)} | PORTS))
    assert refusal(ask(double, "PATCH", f"{REGION}/forwardingRules/web", {"portRange": "80-443"})) == (400, "invalid")
    done(ask(double, "PATCH", f"{REGION}/forwardingRules/web", {"allowGlobalAccess": True}))
    done(ask(double, "POST", f"{REGION}/forwardingRules/web/setTarget", {"target": pool(double, "other")}))
    assert double.get(f"{REGION}/forwardingRules/web")["target"].endswith("/other")


def test_target_pool_has_instances_by_any_link_and_keeps_those_that_are_gone(double):
    pool(double)
    done(ask(double, "POST", f"{REGION}/targetPools/web/removeInstance", {"instances": [{"instance": f"/{NODE}"}]}))
    assert double.get(f"{REGION}/targetPools/web")["instances"] == []
    done(ask(double, "POST", f"{REGION}/targetPools/web/addInstance", {"instances": [{"instance": f"/{NODE}"}]}))
    done(ask(double, "DELETE", NODE))
    assert [link.rpartition("/")[2] for link in double.get(f"{REGION}/targetPools/web")["instances"]] == ["node-1"]


def balanced_group(double, name):
    """Make an instance group with a backend service of its own."""
    double.add(f"{ZONE}/instanceGroups", name=name)
    check = double.add(f"{REGION}/healthChecks", name=name, type="TCP", tcpHealthCheck={"port": 80})["selfLink"]
    double.add(f"{REGION}/backendServices", name=name, healthChecks=[check], backends=[{"group": f"{ZONE}/instanceGroups/{name}"}])


def test_instance_is_in_one_balanced_group_only(double):
    for name in ("one", "two"):
        balanced_group(double, name)
    member = {"instances": [{"instance": NODE}]}
    done(ask(double, "POST", f"{ZONE}/instanceGroups/one/addInstances", member))
    assert refusal(ask(double, "POST", f"{ZONE}/instanceGroups/one/addInstances", member)) == (400, "memberAlreadyExists")
    assert refusal(ask(double, "POST", f"{ZONE}/instanceGroups/two/addInstances", member)) == (400, "instanceInMultipleLoadBalancedIgs")
    assert refusal(ask(double, "DELETE", f"{ZONE}/instanceGroups/one")) == (400, "resourceInUseByAnotherResource")
    double.unhealthy.add("node-1")
    _, health = ask(double, "POST", f"{REGION}/backendServices/one/getHealth", {"group": f"{ZONE}/instanceGroups/one"})
    assert [state["healthState"] for state in health["healthStatus"]] == ["UNHEALTHY"]
    done(ask(double, "DELETE", NODE))
    assert double.get(f"{ZONE}/instanceGroups/one")["size"] == 0


def test_endpoints_of_a_group(double):
    double.add(f"{ZONE}/networkEndpointGroups", name="web", networkEndpointType="GCE_VM_IP")
    endpoints = {"networkEndpoints": [{"instance": "node-1"}]}
    done(ask(double, "POST", f"{ZONE}/networkEndpointGroups/web/attachNetworkEndpoints", endpoints))
    _, found = ask(double, "POST", f"{ZONE}/networkEndpointGroups/web/listNetworkEndpoints", {})
    address = double.get(NODE)["networkInterfaces"][0]["networkIP"]
    assert [item["networkEndpoint"]["ipAddress"] for item in found["items"]] == [address]
    done(ask(double, "POST", f"{ZONE}/networkEndpointGroups/web/detachNetworkEndpoints", endpoints))
    assert double.get(f"{ZONE}/networkEndpointGroups/web")["size"] == 0


def test_route_outlives_its_instance(double):
    route = {"name": "pods", "network": "global/networks/default", "destRange": "10.64.0.0/24", "priority": 1000, "nextHopInstance": NODE}
    done(ask(double, "POST", "global/routes", route))
    assert refusal(ask(double, "POST", "global/routes", route | {"name": "hidden", "destRange": "10.128.0.0/24"})) == (400, "invalid")
    done(ask(double, "DELETE", NODE))
    assert [warning["code"] for warning in double.get("global/routes/pods")["warnings"]] == ["NEXT_HOP_INSTANCE_NOT_FOUND"]


def test_disk_is_written_by_one_instance(double):
    double.add_instance("node-2")
    double.add_instance("far", "europe-west4-b")
    double.add_disk("data")
    disk = {"source": f"{ZONE}/disks/data", "deviceName": "data"}
    done(ask(double, "POST", f"{NODE}/attachDisk", disk))
    assert refusal(ask(double, "POST", f"{ZONE}/instances/node-2/attachDisk", disk)) == (400, "resourceInUseByAnotherResource")
    assert refusal(ask(double, "POST", "zones/europe-west4-b/instances/far/attachDisk", disk)) == (400, "invalid")
    done(ask(double, "DELETE", NODE))
    done(ask(double, "POST", f"{ZONE}/instances/node-2/attachDisk", disk | {"mode": "READ_ONLY"}))
    assert [link.rpartition("/")[2] for link in double.get(f"{ZONE}/disks/data")["users"]] == ["node-2"]


def test_an_instance_has_a_limit_of_disks_and_of_pending_operations(double):
    double.add_instance("small", machine_type="e2-micro")
    for index in range(16):
        double.add_disk(f"data-{index}")
    answers = [ask(double, "POST", f"{ZONE}/instances/small/attachDisk", {"source": f"{ZONE}/disks/data-{index}"}) for index in range(16)]
    assert [status for status, _ in answers] == [200] * 15 + [400]
    double.operation_seconds = FOREVER
    answers = [ask(double, "POST", f"{ZONE}/instances/small/reset") for _ in range(33)]
    assert [status for status, _ in answers] == [200] * 32 + [403]
    assert refusal(answers[-1]) == (403, "rateLimitExceeded")


def test_disk_of_a_region_and_performance(double):
    zones = [f"zones/europe-west4-{letter}" for letter in "ab"]
    both = {"name": "both", "sizeGb": "200", "type": f"{REGION}/diskTypes/pd-balanced", "replicaZones": zones}
    done(ask(double, "POST", f"{REGION}/disks", both))
    done(ask(double, "POST", f"{NODE}/attachDisk", {"source": f"{REGION}/disks/both", "deviceName": "both"}))
    double.add_disk("quick", kind="hyperdisk-balanced", provisionedIops="3000")
    done(ask(double, "PATCH", f"{ZONE}/disks/quick", {"name": "quick", "provisionedIops": "5000"}, paths=["provisionedIops"]))
    assert double.get(f"{ZONE}/disks/quick")["provisionedIops"] == "5000"
    double.add_disk("plain")
    assert refusal(ask(double, "PATCH", f"{ZONE}/disks/plain", {"provisionedIops": "5000"}, paths=["provisionedIops"])) == (400, "invalid")


def test_network_goes_with_its_automatic_subnetworks(double):
    done(ask(double, "POST", "global/networks", {"name": "lab", "autoCreateSubnetworks": True}))
    assert len(double.get("global/networks/lab")["subnetworks"]) == 2
    done(ask(double, "DELETE", "global/networks/lab"))
    assert refusal(ask(double, "DELETE", "global/networks/default")) == (400, "resourceInUseByAnotherResource")
    assert {item["name"] for item in double.list("subnetworks")} == {"default"}


def test_state_is_the_same_for_the_same_end(double):
    def make():
        rule = {"name": "web", "target": pool(double)} | PORTS
        done(ask(double, "POST", f"{REGION}/forwardingRules", rule))
        return double.state()

    first = make()
    assert first[f"{REGION}/forwardingRules/web"]["IPAddress"] == "ADDRESS"
    double.reset()
    assert double.state() == {} and double.calls == []
    double.add(f"{REGION}/addresses", name="other")
    double.add_instance("node-1")
    double.remove(f"{REGION}/addresses/other")
    assert make() == first


@pytest.mark.parametrize("access", ["EXTERNAL", "INTERNAL"])
def test_ipv6_of_machines_and_load_balancers(double, access):
    subnetwork = f"{REGION}/subnetworks/default"
    service = {"loadBalancingScheme": access, "protocol": "TCP"}
    check = double.add(f"{REGION}/healthChecks", name="web", type="TCP", tcpHealthCheck={"port": 80})["selfLink"]
    backend = double.add(f"{REGION}/backendServices", name="web", healthChecks=[check], **service)["selfLink"]
    rule = {
        "name": "web",
        "ipVersion": "IPV6",
        "ports": ["80"],
        "backendService": backend,
        "loadBalancingScheme": access,
        "subnetwork": subnetwork,
    }
    assert refusal(ask(double, "POST", f"{REGION}/forwardingRules", rule)) == (400, "invalid")
    both = {"stackType": "IPV4_IPV6", "ipv6AccessType": access, "fingerprint": double.get(subnetwork)["fingerprint"]}
    done(ask(double, "PATCH", subnetwork, both))
    done(ask(double, "POST", f"{REGION}/forwardingRules", rule))
    address = double.get(f"{REGION}/forwardingRules/web")["IPAddress"]
    assert address == {"EXTERNAL": "2001:db8:0:1:8000:0:0:0/96", "INTERNAL": "fd20:0:0:1:8000:0:0:0/96"}[access]
    kept = {"name": "kept", "ipVersion": "IPV6", "addressType": access, "subnetwork": subnetwork, "address": address.removesuffix("/96")}
    done(ask(double, "POST", f"{REGION}/addresses", kept))
    assert double.get(f"{REGION}/addresses/kept")["status"] == "IN_USE"
    done(ask(double, "DELETE", f"{REGION}/forwardingRules/web"))
    done(ask(double, "POST", f"{REGION}/forwardingRules", rule | {"IPAddress": f"{REGION}/addresses/kept"}))
    port = double.add_instance("node-6", networkInterfaces=[{"subnetwork": subnetwork, "stackType": "IPV4_IPV6"}])["networkInterfaces"][0]
    found = port["ipv6Address"] if access == "INTERNAL" else port["ipv6AccessConfigs"][0]["externalIpv6"]
    assert found == {"EXTERNAL": "2001:db8:0:1:0:1::", "INTERNAL": "fd20::1:0:1:0:0"}[access]

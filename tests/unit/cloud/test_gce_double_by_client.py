"""Google's own client of Compute Engine against our double of it. The client's import takes seconds, so it has a file of its own."""

from __future__ import annotations

import pytest

from moorings_labs.clouds.gce import OWNER, GceDouble

pytestmark = pytest.mark.slow

ZONE, REGION, PROJECT = "europe-west4-a", "europe-west4", "test-project"
LOCAL = {"project": PROJECT, "zone": ZONE}
REGIONAL = {"project": PROJECT, "region": REGION}


class Client:
    """Google's clients by name, as client.firewalls; `do` makes a call and waits until its operation has ended."""

    def __init__(self, url):
        from google.auth.credentials import AnonymousCredentials
        from google.cloud import compute_v1

        self.types, self._options = compute_v1, {"credentials": AnonymousCredentials(), "client_options": {"api_endpoint": url}}

    def __getattr__(self, name):
        words = "".join(word.capitalize() for word in name.split("_"))
        return getattr(self.types, f"{words}Client")(**self._options)

    def do(self, collection, method, **arguments):
        client = getattr(self, collection)
        operation = getattr(client, f"{method}_unary")(arguments)
        scope = {"zone": arguments["zone"]} if "zone" in arguments else {"region": arguments["region"]} if "region" in arguments else {}
        waiter = getattr(self, f"{next(iter(scope), 'global')}_operations")
        operation = waiter.wait({"project": PROJECT, "operation": operation.name, **scope})
        assert operation.status == self.types.Operation.Status.DONE and not operation.error.errors, operation


@pytest.fixture
def double():
    with GceDouble(caller=OWNER, check_answers=True, operation_seconds=0.01) as running:
        yield running


@pytest.fixture
def client(double):
    return Client(double.url)


def load_balancer(double):
    """Return the parts of an internal load balancer, each after those that it needs: (collection, field of the request, resource)."""
    link = f"projects/{PROJECT}/regions/{REGION}"
    group = f"projects/{PROJECT}/zones/{ZONE}/instanceGroups/web"
    backends = [{"group": group, "balancing_mode": "CONNECTION"}]
    scheme = {"load_balancing_scheme": "INTERNAL", "network": f"projects/{PROJECT}/global/networks/default"}
    check = {"name": "web", "type_": "TCP", "tcp_health_check": {"port": 80}}
    service = {"name": "web", "protocol": "TCP", "health_checks": [f"{link}/healthChecks/web"], "backends": backends, **scheme}
    rule = {"name": "web", "I_p_protocol": "TCP", "ports": ["80"], "backend_service": f"{link}/backendServices/web", **scheme}
    return [
        ("region_health_checks", "health_check", check),
        ("region_backend_services", "backend_service", service),
        ("forwarding_rules", "forwarding_rule", rule),
    ]


def test_load_balancer_made_and_deleted(double, client):
    from google.api_core.exceptions import BadRequest

    double.add_instance("node-1", ZONE)
    node = f"projects/{PROJECT}/zones/{ZONE}/instances/node-1"
    client.do("instance_groups", "insert", instance_group_resource={"name": "web"}, **LOCAL)
    request = {"instances": [{"instance": node}]}
    client.do("instance_groups", "add_instances", instance_group="web", instance_groups_add_instances_request_resource=request, **LOCAL)
    parts = load_balancer(double)
    for collection, field, resource in parts:
        client.do(collection, "insert", **REGIONAL, **{f"{field}_resource": resource})
    rule = client.forwarding_rules.get({**REGIONAL, "forwarding_rule": "web"})
    assert rule.I_p_address.startswith("10.128.0.") and rule.subnetwork.endswith("/subnetworks/default")
    group = {"group": rule.backend_service and f"{double.url}/compute/v1/projects/{PROJECT}/zones/{ZONE}/instanceGroups/web"}
    health = client.region_backend_services.get_health({**REGIONAL, "backend_service": "web", "resource_group_reference_resource": group})
    assert [state.health_state for state in health.health_status] == ["HEALTHY"]
    with pytest.raises(BadRequest, match="already being used by"):
        client.region_backend_services.delete_unary({**REGIONAL, "backend_service": "web"})
    for collection, field, _ in reversed(parts):
        client.do(collection, "delete", **REGIONAL, **{field: "web"})
    client.do("instance_groups", "delete", instance_group="web", **LOCAL)
    assert not any(double.list(name) for name in ("forwardingRules", "backendServices", "healthChecks", "instanceGroups"))


def test_disk_attached_grown_copied_and_deleted(double, client):
    from google.api_core.exceptions import BadRequest

    double.add_instance("node-1", ZONE)
    appeared = []
    double.on_attach = lambda instance, device, disk: appeared.append((instance, device, disk["sizeGb"]))
    client.do("disks", "insert", disk_resource={"name": "data", "size_gb": 10, "type_": f"zones/{ZONE}/diskTypes/pd-ssd"}, **LOCAL)
    attached = {"source": f"zones/{ZONE}/disks/data", "device_name": "data"}
    client.do("instances", "attach_disk", instance="node-1", attached_disk_resource=attached, **LOCAL)
    assert appeared == [("node-1", "data", "10")]
    client.do("disks", "resize", disk="data", disks_resize_request_resource={"size_gb": 20}, **LOCAL)
    client.do("disks", "create_snapshot", disk="data", snapshot_resource={"name": "copy"}, **LOCAL)
    with pytest.raises(BadRequest, match="cannot be smaller"):
        client.disks.insert_unary({**LOCAL, "disk_resource": {"name": "small", "size_gb": 10, "source_snapshot": "global/snapshots/copy"}})
    client.do("disks", "insert", disk_resource={"name": "again", "source_snapshot": "global/snapshots/copy"}, **LOCAL)
    assert client.disks.get({**LOCAL, "disk": "again"}).size_gb == 20
    with pytest.raises(BadRequest, match="already being used by"):
        client.disks.delete_unary({**LOCAL, "disk": "data"})
    client.do("instances", "detach_disk", instance="node-1", device_name="data", **LOCAL)
    client.do("disks", "delete", disk="data", **LOCAL)


def test_pages_and_all_scopes(double, client):
    for name, zone in {"a": "europe-west4-a", "b": "europe-west4-b", "c": "europe-west1-b"}.items():
        double.add_instance(name, zone)
    found = client.instances.aggregated_list({"project": PROJECT, "max_results": 1})
    assert [instance.name for _, scope in found for instance in scope.instances] == ["c", "a", "b"]
    assert len([call for call in double.calls if call.method == "instances.aggregatedList"]) == 3


def test_alias_range_of_an_instance(double, client):
    subnetwork = double.get(f"regions/{REGION}/subnetworks/default")
    pods = {"fingerprint": subnetwork["fingerprint"], "secondary_ip_ranges": [{"range_name": "pods", "ip_cidr_range": "10.200.0.0/16"}]}
    client.do("subnetworks", "patch", subnetwork="default", subnetwork_resource=pods, **REGIONAL)
    double.add_instance("node-1", ZONE)
    port = client.instances.get({**LOCAL, "instance": "node-1"}).network_interfaces[0]
    alias = {"fingerprint": port.fingerprint, "alias_ip_ranges": [{"ip_cidr_range": "/24", "subnetwork_range_name": "pods"}]}
    request = {"instance": "node-1", "network_interface": "nic0", "network_interface_resource": alias}
    client.do("instances", "update_network_interface", **request, **LOCAL)
    port = client.instances.get({**LOCAL, "instance": "node-1"}).network_interfaces[0]
    assert [item.ip_cidr_range for item in port.alias_ip_ranges] == ["10.200.0.0/24"]

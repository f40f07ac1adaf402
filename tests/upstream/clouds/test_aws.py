"""Upstream's cloud-controller-manager and CSI driver for AWS: what works against AWS has to work against the double."""

from __future__ import annotations

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError
from moorings_labs.clouds.aws import AwsDouble
from tests.differential import peers
from tests.differential.peers import Request
from tests.support.token_kubeconfig import KUBECONFIG

from .aws_programs import CLUSTER, Program, cloud_config, endpoints

pytestmark = [pytest.mark.clouds, pytest.mark.timeout(300)]
UNINITIALIZED = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
SERVICES = "/api/v1/namespaces/default/services"
TYPE = "service.beta.kubernetes.io/aws-load-balancer-type"
FLAGS = (
    "--cloud-provider=aws", "--leader-elect=false", f"--cluster-name={CLUSTER}", "--cluster-cidr=10.64.0.0/16",
    "--allocate-node-cidrs=true", "--configure-cloud-routes=true", "--node-monitor-period=1s", "--v=2",
    "--bind-address=127.0.0.1", "--secure-port=0", "--route-reconciliation-period=1s",
)  # fmt: skip
GIB = 2**30
Mode = csi.VolumeCapability.AccessMode
MOUNT = csi.VolumeCapability(mount=csi.VolumeCapability.MountVolume(), access_mode=Mode(mode=Mode.SINGLE_NODE_WRITER))
PLACE = csi.TopologyRequirement(requisite=[csi.Topology(segments={"topology.kubernetes.io/zone": "eu-central-1a"})])


@pytest.fixture(scope="module")
def double():
    with AwsDouble() as found:
        yield found


@pytest.fixture(scope="module")
def nodes(double):
    """Instances by the name of their node: without another name it is that of the machine in its network."""
    double.reset()
    own = {f"kubernetes.io/cluster/{CLUSTER}": "owned"}
    double.ec2.get_default_security_group().add_tags(own)  # the controllers take back only rules of groups with it
    made = double.add_instances(["one", "two"], **own)
    return {double.ec2.get_instance(each).private_dns_name: each for each in made}


@pytest.fixture(scope="module")
def server(nodes, tmp_path_factory):
    peer = peers.moorings(tmp_path_factory.mktemp("api") / "peer")
    for index, name in enumerate(nodes):
        spec = {"podCIDR": f"10.64.{index}.0/24", "podCIDRs": [f"10.64.{index}.0/24"], "taints": [UNINITIALIZED]}
        make(peer, "/api/v1/nodes", {"metadata": {"name": name}, "spec": spec})
        set_ready(peer, name, "True")
    yield peer
    peer.close()


@pytest.fixture(scope="module")
def controllers(double, server, tmp_path_factory):
    directory = tmp_path_factory.mktemp("controllers")
    file = directory / "kubeconfig"
    file.write_text(KUBECONFIG % (server.port, peers.TOKEN))
    own = (f"--kubeconfig={file}", f"--cloud-config={cloud_config(directory, double)}")
    program = Program("aws-cloud-controller-manager", directory, (*FLAGS, *own), **endpoints(double))
    yield program
    program.close()


def make(server, path, resource):
    answer = server.ask(Request("POST", path, resource))
    assert answer.code == 201, answer


def get(server, path):
    answer = server.ask(Request("GET", path))
    return answer.body if answer.code == 200 else None


def set_ready(server, name, status):
    conditions = {"status": {"conditions": [{"type": "Ready", "status": status, "reason": "Test", "message": "test"}]}}
    headers = {"Content-Type": "application/merge-patch+json"}
    assert server.ask(Request("PATCH", f"/api/v1/nodes/{name}/status", conditions, headers)).code == 200


def routes(double):
    return {name: target for name, target in double.state().items() if name.startswith("route ")}


def test_nodes_are_known_and_have_routes(double, nodes, server, controllers):
    def initialized(name):
        node = get(server, f"/api/v1/nodes/{name}")
        tainted = UNINITIALIZED["key"] in [taint["key"] for taint in node["spec"].get("taints", ())]
        return node if not tainted and node["status"].get("addresses") else None

    for (name, instance), zone in zip(nodes.items(), ("eu-central-1a", "eu-central-1b"), strict=True):
        node = controllers.until(f"{name} is initialized", lambda name=name: initialized(name))
        assert node["spec"]["providerID"] == f"aws:///{zone}/{instance}"
        assert node["metadata"]["labels"]["topology.kubernetes.io/zone"] == zone
        assert node["metadata"]["labels"]["node.kubernetes.io/instance-type"] == "m5.large"
        addresses = {address["type"]: address["address"] for address in node["status"]["addresses"]}
        assert addresses["InternalIP"] == double.ec2.get_instance(instance).private_ip
    controllers.until("there are routes", lambda: routes(double) == {"route 10.64.0.0/24": "one", "route 10.64.1.0/24": "two"})


@pytest.mark.parametrize("protocol", ["TCP", "UDP"])
def test_load_balancer_made_and_deleted(double, server, controllers, protocol):
    before, name = double.state(), protocol.lower()
    annotations = {TYPE: "nlb"}
    spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80, "protocol": protocol}]}
    make(server, SERVICES, {"metadata": {"name": name, "annotations": annotations}, "spec": spec})
    service = f"{SERVICES}/{name}"
    ingress = controllers.until("it has an address", lambda: get(server, service)["status"]["loadBalancer"].get("ingress"))
    (balancer,) = double.elb.load_balancers.values()
    assert ingress[0]["hostname"] == balancer.dns_name
    (group,) = double.elb.target_groups.values()
    port = get(server, service)["spec"]["ports"][0]["nodePort"]
    assert (group.protocol, int(group.port), len(group.targets)) == (protocol, port, 2)
    assert server.ask(Request("DELETE", service)).code == 200
    controllers.until("it is gone", lambda: get(server, service) is None)
    assert double.state() == before


def test_node_of_a_deleted_machine_goes(double, nodes, server, controllers):
    name, instance = list(nodes.items())[1]
    double.client("ec2").terminate_instances(InstanceIds=[instance])
    set_ready(server, name, "Unknown")
    controllers.until("the node is gone", lambda: get(server, f"/api/v1/nodes/{name}") is None)
    controllers.until("its route is gone", lambda: routes(double) == {"route 10.64.0.0/24": "one"})


@pytest.fixture
def machines(double):
    """Two machines of one zone."""
    double.reset()
    first, _, _, second = double.add_instances(["one", "b", "c", "two"])
    return first, second


@pytest.fixture
async def driver(double, machines, tmp_path):
    socket = tmp_path / "csi.sock"
    flags = ("controller", f"--endpoint=unix:{socket}", f"--k8s-tag-cluster-id={CLUSTER}", "--batching=true", "--v=2")
    program = Program("aws-ebs-csi-driver", tmp_path, flags, **endpoints(double))
    program.until("the driver listens", socket.exists)
    client = CsiClient(socket)
    yield client
    await client.close()
    program.close()


async def create(driver, name, size=10, **more):
    given = {"volume_capabilities": [MOUNT], "parameters": {"type": "gp3"}, "accessibility_requirements": PLACE}
    answer = await driver.call("CreateVolume", name=name, capacity_range=csi.CapacityRange(required_bytes=size * GIB), **given, **more)
    return answer.volume.volume_id


async def test_life_of_a_volume(double, machines, driver):
    volume = await create(driver, "data")
    assert await create(driver, "data") == volume
    attachment = {"volume_id": volume, "node_id": machines[0]}
    await driver.call("ControllerPublishVolume", volume_capability=MOUNT, **attachment)
    assert double.state()["volume data"]["attached"] == ["one"]
    with pytest.raises(CsiError):
        await driver.call("ControllerPublishVolume", volume_capability=MOUNT, volume_id=volume, node_id=machines[1])
    grown = await driver.call("ControllerExpandVolume", volume_id=volume, capacity_range=csi.CapacityRange(required_bytes=20 * GIB))
    assert grown.capacity_bytes == 20 * GIB
    for _ in range(2):  # the second call finds it ready
        snapshot = (await driver.call("CreateSnapshot", source_volume_id=volume, name="copy")).snapshot
    assert (snapshot.ready_to_use, snapshot.size_bytes) == (True, 20 * GIB)
    source = csi.VolumeContentSource(snapshot=csi.VolumeContentSource.SnapshotSource(snapshot_id=snapshot.snapshot_id))
    restored = await create(driver, "restored", 20, volume_content_source=source)
    await driver.call("ControllerUnpublishVolume", **attachment)
    for disk in (volume, restored):
        await driver.call("DeleteVolume", volume_id=disk)
    await driver.call("DeleteSnapshot", snapshot_id=snapshot.snapshot_id)
    assert double.state() == {}

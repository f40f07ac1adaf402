"""The chart's pods with SELinux enforcing. This loads a policy, so only `python -m tests.vm selinux` runs it."""

import asyncio
import base64
import json
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

import pytest

from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NODES, PODS, SERVICE_ACCOUNTS, SERVICES
from moorings_core.clusters.keys.certificates import ServerCertificates, prepare_pki
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, is_listening
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.image.image_archive import DEMO
from moorings_testing import builders, until
from tests.support.urls import open_url
from tests.upstream.deploy.images import render
from tests.vm import packages

from . import policy
from .node import ADDRESS, KUBELET, NAME, SECONDS, Node, containerd
from .policy import Denial

NOWHERE = "http://127.0.0.1:9"
AWS_VARIABLES = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_EC2_METADATA_DISABLED": "true"}
DRIVERS = {
    "image": {"snapshots": True, "resizer": True},
    "nfs": {"parameters": {"server": "127.0.0.1", "path": "/"}},
    "aws": {
        "parameters": {"region": "eu-west-1", "endpoint": NOWHERE, "cluster": "test"},
        "extraEnv": [{"name": name, "value": value} for name, value in AWS_VARIABLES.items()],
    },
}
"""One for each way to share the socket: a privileged driver's hostPath, a privileged one's emptyDir, and a confined one's emptyDir"""
PKI = Path("/tmp/pki")
ESCALATE = {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["clusterroles"], "verbs": ["escalate"]}
"""Unlike upstream's API server, moorings' own requires this of whoever writes the cluster file."""
NETWORK = {
    "network": {"podCIDRs": ["10.244.0.0/16"]},
    "proxy": {"enabled": True},
    "apiServer": {"host": ADDRESS, "port": ClusterConfig().server.port},
    "cloud": {"backend": "metal", "parameters": {"pools": ["192.0.2.100-192.0.2.110"]}},
    "cloudController": {"enabled": True},
    "controller": {"extraRules": [ESCALATE]},
}
WEB = {"name": "web", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}}
WORKLOADS = ("DaemonSet", "Deployment", "Job")


@asynccontextmanager
async def closing(thing):
    try:
        yield thing
    finally:
        await thing.close()


@pytest.fixture(scope="module")
def runtime():
    packages.install("nfs")
    with containerd():
        yield


@pytest.fixture
async def node(runtime):
    packages.run("dmesg", "--clear")
    async with closing(Node()) as node:
        yield node
        denials = policy.denials()
        print(*sorted(each for each in denials if each.source in ("container_t", "spc_t")), sep="\n")
    # The runtime is permissive, so it would also start a container with a type that the policy forbids it.
    assert not [each for each in denials if each.source == "container_engine_t" and "transition" in each.permissions]


def pods(documents):
    return {
        document["metadata"]["name"].removeprefix("moorings-"): {
            "metadata": dict(document["metadata"]),
            "spec": document["spec"]["template"]["spec"],
        }
        for document in documents
        if document["kind"] in WORKLOADS
    }


async def await_while_running(container, condition, what):
    async def holds():
        assert not await container.has_exited(), container.log
        return await condition()

    await until(holds, what, timeout=SECONDS)


async def start_driver(node, backend, **values):
    """Start the driver of the pod that has the sidecars. Return the pod and the driver's type."""
    documents = render({"cni": {"enabled": False}, "csi": {"enabled": True, "backend": backend, **DRIVERS[backend], **values}})
    [manifest] = [pod for pod in pods(documents).values() if len(pod["spec"]["containers"]) > 1]
    pod = await node.sandbox(manifest)
    path = pod.directory("socket") / "csi.sock"
    driver = await pod.start(pod.containers[0])
    await await_while_running(driver, partial(is_listening, path), "the driver's socket")
    return pod, await driver.selinux_type()


@pytest.mark.parametrize(("backend", "driver_type"), [("image", "spc_t"), ("nfs", "spc_t"), ("aws", "container_t")])
async def test_the_sidecars_reach_the_driver(node, backend, driver_type):
    pod, found = await start_driver(node, backend)
    assert found == driver_type
    for container in pod.containers[1:]:
        sidecar = await pod.start(container)
        assert await sidecar.exit_code() == 0
        assert f"{backend}.csi.moorings.dev" in sidecar.log


@pytest.mark.parametrize(
    ("backend", "denial"),
    [
        ("image", Denial("write", "container_t", "container_var_lib_t", "sock_file")),
        ("nfs", Denial("connectto", "container_t", "spc_t", "unix_stream_socket")),
    ],
)
async def test_without_their_type_the_sidecars_are_denied(node, backend, denial):
    pod, _ = await start_driver(node, backend, sidecarSELinuxType="")
    sidecar = await pod.start(pod.containers[1])
    assert await sidecar.exit_code() != 0
    assert "Permission denied" in sidecar.log
    await until(lambda: denial in policy.denials(), "the kernel's report")


def busybox_pod(script, **volumes):
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in volumes]
    container = {"command": ["sh", "-ec", script], "env": [], "volumeMounts": mounts}
    named = [{"name": name} | volume for name, volume in volumes.items()]
    return builders.pod("user", node=NAME, image=DEMO, container=container, volumes=named)


async def test_a_confined_pod_writes_to_a_volume(node):
    driver, _ = await start_driver(node, "image")
    capability = csi.VolumeCapability(mount={"fs_type": "ext4"}, access_mode={"mode": "SINGLE_NODE_WRITER"})
    staging, target = driver.directory("socket") / "staging", KUBELET / "pods/user/data"
    staging.mkdir()
    target.parent.mkdir()
    async with closing(CsiClient(driver.directory("socket") / "csi.sock")) as client:
        size = {"required_bytes": 32 << 20}
        volume = (await client.call("CreateVolume", name="data", volume_capabilities=[capability], capacity_range=size)).volume
        request = {"volume_id": volume.volume_id, "volume_context": dict(volume.volume_context), "volume_capability": capability}
        await client.call("NodeStageVolume", staging_target_path=str(staging), **request)
        await client.call("NodePublishVolume", staging_target_path=str(staging), target_path=str(target), **request)
    assert target.is_mount()
    manifest = busybox_pod("cat /proc/self/attr/current > /data/context", data={"hostPath": {"path": str(target)}})
    manifest["spec"]["hostNetwork"] = True
    pod = await node.sandbox(manifest)
    assert await (await pod.start(pod.containers[0])).exit_code() == 0
    assert policy.type_of((target / "context").read_text()) == "container_t"


async def kubectl(*arguments, **options):
    return await asyncio.to_thread(packages.run, "kubectl", f"--kubeconfig={PKI}/admin.kubeconfig", *arguments, **options)


async def apply(*objects):
    await kubectl(
        "apply", "--server-side", "--force-conflicts", "-f-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    )


@pytest.fixture
async def api(runtime):
    """An API server with the Node. It runs no controllers, which would compete with the chart's."""
    config = ClusterConfig()
    prepare_pki(PKI, config, ADDRESS)
    signer = TokenSigner.load_or_create(PKI / "sa.key", "https://kubernetes.default.svc")
    async with closing(ApiServer(ServerOptions(config, "", signer, ADDRESS, ServerCertificates(PKI).serving), MemoryStore())) as server:
        await server.start(ADDRESS, config.server.port)
        client = server.client("system:apiserver")
        await client.delete(CONFIG_MAPS, "moorings", "kube-system")  # upstream's server has none: the chart's controller fills its own
        await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "default"}})
        await client.create(NODES, {"metadata": {"name": NAME}, "spec": {"podCIDRs": ["10.244.0.0/24"]}})
        status = {"addresses": [{"type": "InternalIP", "address": ADDRESS}], "conditions": [{"type": "Ready", "status": "True"}]}
        await client.patch(NODES, NAME, "", {"status": status}, subresource="status")
        yield client


async def fetch(url):
    """Return the body, or None after an error."""

    def read():
        with suppress(OSError), open_url(url, timeout=5) as response:
            return response.read().decode()

    return await asyncio.to_thread(read)


async def start_component(node, manifest, secrets):
    """Start a pod with its ServiceAccount's token, and await its readiness probe. Return its container."""
    spec = manifest["spec"]
    binding = ("--bound-object-kind=Node", f"--bound-object-name={NAME}")  # as a pod's token, it names the node
    token = await kubectl("create", "token", "--namespace=kube-system", *binding, spec["serviceAccountName"])
    account = {"token": token.encode(), "namespace": b"kube-system", "ca.crt": (PKI / "ca.crt").read_bytes()}
    [container] = spec["containers"]
    spec["volumes"].append({"name": "account", "secret": {"secretName": "account"}})
    container["volumeMounts"].append({"name": "account", "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount", "readOnly": True})
    running = await (await node.sandbox(manifest, secrets | {"account": account})).start(container)
    probe = f"http://{ADDRESS}:{container['ports'][0]['containerPort']}{container['readinessProbe']['httpGet']['path']}"

    async def is_ready():
        return await fetch(probe) is not None

    await await_while_running(running, is_ready, f"{container['name']} is ready")
    return running


async def start_web_server(api, node):
    """Start a confined pod that answers with its context. Return its address."""
    script = "mkdir /www; cat /proc/self/attr/current > /www/index.html; exec httpd -f -p 8080 -h /www"
    manifest = busybox_pod(script)
    manifest["metadata"] = dict((await api.create(PODS, manifest))["metadata"])
    pod = await node.sandbox(manifest)
    await pod.start(pod.containers[0])
    [address] = await node.runtime.sandbox_addresses(pod.sandbox)
    return address


async def add_endpoint(api, address):
    endpoints = [{"addresses": [address], "nodeName": NAME, "conditions": {"ready": True}}]
    ports = [{"name": "", "port": 8080}]
    await api.create(ENDPOINT_SLICES, {"metadata": WEB, "addressType": "IPv4", "endpoints": endpoints, "ports": ports})


async def create_load_balancer(api):
    """Return its address."""
    await api.create(SERVICES, {"metadata": WEB, "spec": {"type": "LoadBalancer", "ports": [{"port": 80, "targetPort": 8080}]}})

    async def ingresses():
        return (await api.get(SERVICES, "web", "default"))["status"]["loadBalancer"].get("ingress")

    [ingress] = await until(ingresses, "the load balancer's address", timeout=SECONDS)
    return ingress["ip"]


async def test_the_networks_pods_serve_a_confined_pod(api, node):
    documents = await asyncio.to_thread(render, NETWORK)
    await apply(*(document for document in documents if document["kind"] not in WORKLOADS))
    [values] = [document["data"] for document in documents if document["metadata"]["name"] == "moorings-values"]
    secrets = {"moorings-values": {name: base64.b64decode(content) for name, content in values.items()}}

    async def start(name, expected_type):
        container = await start_component(node, pods(documents)[name], secrets)
        assert await container.selinux_type() == expected_type
        return container

    # The emulated CPU is too slow to renew the controllers' leases while other pods start, so each ends after its work.
    await (await start("controller", "container_t")).stop()
    cloud = await start("cloud", "container_t")
    balancer = await create_load_balancer(api)
    await cloud.stop()
    await start("cni", "spc_t")
    await add_endpoint(api, await start_web_server(api, node))
    await start("proxy", "spc_t")
    await start("speaker", "spc_t")
    context = await until(partial(fetch, f"http://{balancer}"), "an answer at the load balancer", timeout=SECONDS)
    assert policy.type_of(context) == "container_t"

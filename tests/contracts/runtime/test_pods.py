"""Pod statuses with a real runtime: the agent's pod workers on an API in memory. Pods use the node's network."""

import asyncio
import itertools
import os
import tempfile
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import EVENTS, NAMESPACES, NODES, PODS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import SYSTEM
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.cri.orphaned_sandboxes import running_shims
from moorings_core.kubernetes.cri.remote_runtime import CriRuntime
from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, is_unified
from moorings_core.kubernetes.kubelet.csi.csi_driver_lister import CsiDriverLister
from moorings_core.kubernetes.kubelet.csi.driver_registration import PluginWatcher
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.dns_config import ClusterDns
from moorings_core.kubernetes.kubelet.image_manager import ImageManager
from moorings_core.kubernetes.kubelet.image_pull_secrets import PullSecrets
from moorings_core.kubernetes.kubelet.pod_state import PodSettings
from moorings_core.kubernetes.kubelet.pod_workers import PodWorkers
from moorings_core.kubernetes.kubelet.volumes.image_volumes import ImageVolumes
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig, Timing
from moorings_core.ports.errors import BadRequest
from moorings_labs.image.image_archive import DEMO
from moorings_testing import waiting

pytestmark = [pytest.mark.node, pytest.mark.skipif(os.geteuid() != 0, reason="containerd needs root")]
READY = {"conditions": [{"type": "Ready", "status": "True"}]}
CONFIG = {"configMapKeyRef": {"name": "none", "key": "a"}}
until = partial(waiting.until, timeout=100)  # the machine may have other things to do
names = (f"pod-{number}" for number in itertools.count())


async def has_no_pods(client):
    return not (await client.list(PODS, "d")).items


async def is_killing(node, name):
    return ("Killing", part("c0")) in await node.events(name)


class Node:
    """One node with an agent's pod manager."""

    def __init__(self, client, pods, shared):
        self.client, self.pods, self.shared = client, pods, shared
        self.volume = {"name": "said", "hostPath": {"path": str(shared)}}
        self.mount = {"volumeMounts": [{"name": "said", "mountPath": "/said"}]}

    async def run(self, *containers, **spec):
        """Make a pod on the node and return its name."""
        name = next(names)
        given = [{"name": f"c{i}", "image": DEMO, **c} for i, c in enumerate(containers)]
        spec = {"nodeName": "n", "hostNetwork": True, "terminationGracePeriodSeconds": 1, "containers": given, **spec}
        metadata = {"name": name, "namespace": "d"}
        await self.client.create(PODS, {"metadata": metadata, "spec": {"automountServiceAccountToken": False, **spec}})
        return name

    async def until(self, name, look):
        """Return a pod once look finds something true in its status."""

        async def looks():
            found = await self.client.get(PODS, name, "d")
            return found if look(found.get("status") or {}) else None

        found = await until(looks, f"the status of the pod {name} is as expected")
        return found["status"]

    async def events(self, name):
        """Return (reason, part of the pod) of each event about a pod."""
        await self.pods._events.flush(10)
        found = (await self.client.list(EVENTS, "d")).items
        about = [e for e in found if e["involvedObject"]["name"] == name]
        return {(e["reason"], e["involvedObject"].get("fieldPath", "")) for e in about}


@pytest.fixture
async def node(process):
    core = RestStorage(ClusterConfig(), MemoryStore())
    await core.cache.load()
    client = LocalClient(core, SYSTEM)
    tasks = [asyncio.create_task(core.cache.follow())]
    await client.create(NAMESPACES, {"metadata": {"name": "d", "labels": {"pod-security.kubernetes.io/enforce": "privileged"}}})
    await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "d"}})
    await client.create(NODES, {"metadata": {"name": "n"}, "status": READY})
    runtime, events = CriRuntime(process.socket), EventRecorder(client, "kubelet", "n")
    root, timing = process.root / "agent", Timing(crash_backoff=60, image_backoff=60)
    plugins = PluginWatcher(client, "n", root / "plugins_registry")
    csi = CsiMounter(client, plugins, CsiDriverLister(client), root, "n")
    images = ImageManager(runtime, timing)
    volumes = VolumeManager(root, csi, ImageVolumes(runtime, images, PullSecrets(client, events), events))
    dns = ClusterDns.of(ClusterConfig().services)
    allocatable = {"cpu": "64", "memory": "64Gi", "pods": "110", "ephemeral-storage": "1Ti"}
    settings = PodSettings("n", ("192.0.2.1",), root, dns, lambda: ((), (), ()), timing, allocatable, f"/{process.name}/node")
    pods = PodWorkers(client, runtime, images, volumes, replace(settings, capacity={"cpu": "8", "memory": "3Gi"}), events)
    tasks += [asyncio.create_task(events.run()), asyncio.create_task(pods.run())]
    with tempfile.TemporaryDirectory(dir=process.root) as shared:
        yield Node(client, pods, Path(shared))
    for pod in (await client.list(PODS, "d")).items:
        await client.delete(PODS, pod["metadata"]["name"], "d")
    await until(partial(has_no_pods, client), "all pods are deleted")
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    await runtime.close()


def part(container):
    """Return how events name a container."""
    return f"spec.containers{{{container}}}"


def is_ready(status):
    """Whether a pod is ready."""
    return any(c["type"] == "Ready" and c["status"] == "True" for c in status.get("conditions") or ())


def states(status):
    """Return (state, its reason) of each container."""
    found = [next(iter(c["state"].items())) for c in status.get("containerStatuses") or ()]
    return [(state, detail.get("reason")) for state, detail in found]


async def test_a_pod_completes_while_its_log_is_being_read(node):
    script = "until [ -e /said/go ]; do sleep 0.1; done; sleep 1"
    name = await node.run({"command": ["sh", "-c", script], **node.mount}, volumes=[node.volume], restartPolicy="Never")
    await node.until(name, lambda status: status.get("phase") == "Running")
    pod = await node.client.get(PODS, name, "d")
    (node.shared / "go").touch()
    while await node.pods.runs.is_running(await node.pods.runs.find(pod, "c0", previous=False)):
        await asyncio.sleep(0.01)
    await node.pods.runs.find(pod, "c0", previous=False)
    await node.until(name, lambda status: status.get("phase") == "Succeeded")


async def test_a_pod_with_a_container_that_never_started_is_pending_and_says_why(node):
    sleep = {"command": ["sleep", "1000"]}
    name = await node.run(sleep, {"image": "localhost:1/none:1"}, {**sleep, "env": [{"name": "A", "valueFrom": CONFIG}]})
    waiting = [("running", None), ("waiting", "ImagePullBackOff"), ("waiting", "CreateContainerConfigError")]
    status = await node.until(name, lambda status: states(status) == waiting)
    assert status["phase"] == "Pending"
    pod = await node.client.get(PODS, name, "d")
    for container, text in (("c1", "trying and failing to pull image"), ("c2", "CreateContainerConfigError")):
        with pytest.raises(BadRequest, match=f"waiting to start: {text}"):
            await node.pods.runs.find(pod, container, previous=False)
    assert {("Started", part("c0")), ("BackOff", part("c1")), ("Failed", part("c2"))} <= await node.events(name)


@pytest.mark.parametrize("command", ["false", "no-such-program"])
async def test_a_failing_container_is_restarted_with_back_off_events(node, command):
    name = await node.run({"command": [command]})
    status = await node.until(name, lambda status: states(status) == [("waiting", "CrashLoopBackOff")])
    assert (status["phase"], status["containerStatuses"][0]["restartCount"]) == ("Running", 1)
    assert ("BackOff", part("c0")) in await node.events(name)


async def test_a_terminating_pod_leaves_its_services_when_unready(node):
    script = "touch /tmp/ready; trap 'rm /tmp/ready' TERM; while :; do sleep 0.1; done"
    probe = {"exec": {"command": ["cat", "/tmp/ready"]}, "periodSeconds": 1, "failureThreshold": 1}
    name = await node.run({"command": ["sh", "-c", script], "readinessProbe": probe}, terminationGracePeriodSeconds=30)
    await node.until(name, is_ready)
    await node.client.delete(PODS, name, "d")
    status = await node.until(name, lambda status: not is_ready(status))
    assert states(status) == [("running", None)]
    await node.client.delete(PODS, name, "d", grace=1)


async def test_a_pod_that_is_deleted_before_it_ran_ends_as_failed(node):
    name = await node.run({"image": "localhost:1/none:1"})
    ends = []
    node.pods.pods.on_change(lambda old, new: ends.append(old) if new is None else None)
    await node.until(name, lambda status: status.get("containerStatuses"))
    await node.client.delete(PODS, name, "d")
    await until(lambda: ends, "the pod is deleted")
    assert (ends[0]["status"]["phase"], states(ends[0]["status"])) == ("Failed", [("terminated", "ContainerStatusUnknown")])


@pytest.mark.parametrize("grace", [0, 1])
async def test_the_stop_signal_precedes_sigkill_even_with_a_short_grace_period(node, grace):
    script = "trap 'echo TERM > /said/it; exit' TERM; touch /said/ready; while :; do sleep 0.1; done"
    name = await node.run({"command": ["sh", "-c", script], **node.mount}, volumes=[node.volume])
    await until((node.shared / "ready").exists, "the container runs")
    await node.client.delete(PODS, name, "d", grace=grace)
    await until((node.shared / "it").exists, "the container gets the stop signal")


async def test_a_container_starts_after_the_post_start_hook_of_the_one_before(node):
    hook = {"postStart": {"exec": {"command": ["sh", "-c", "sleep 2; echo proxy >> /said/order"]}}}
    proxy = {"command": ["sleep", "1000"], "lifecycle": hook, **node.mount}
    application = {"command": ["sh", "-c", "echo application >> /said/order; touch /said/ready; sleep 1000"], **node.mount}
    await node.run(proxy, application, volumes=[node.volume])
    await until((node.shared / "ready").exists, "the application runs")
    assert (node.shared / "order").read_text().split() == ["proxy", "application"]


async def test_a_deletion_does_not_wait_for_a_running_post_start_hook(node):
    hook = {"postStart": {"exec": {"command": ["sh", "-c", "touch /said/ready; sleep 1000"]}}}
    first = {"command": ["sleep", "1000"], "lifecycle": hook, **node.mount}
    second = {"command": ["touch", "/said/second"], **node.mount}
    name = await node.run(first, second, volumes=[node.volume])
    await until((node.shared / "ready").exists, "the container runs")
    await node.client.delete(PODS, name, "d")
    await until(partial(has_no_pods, node.client), "the pod is deleted at once")
    assert not (node.shared / "second").exists()


async def test_a_deletion_interrupts_the_restart_of_an_unhealthy_container(node):
    probe = {"exec": {"command": ["false"]}, "periodSeconds": 1, "failureThreshold": 1}
    name = await node.run({"command": ["sleep", "1000"], "livenessProbe": probe}, terminationGracePeriodSeconds=1000)
    await until(partial(is_killing, node, name), "the unhealthy container is restarted")
    await node.client.delete(PODS, name, "d", grace=1)
    await until(partial(has_no_pods, node.client), "the pod is deleted at once")


async def test_memory_limits_cover_swap_child_processes_and_all_pods_together(node, process):
    script = "until [ -e /said/go ]; do sleep 0.1; done; dd if=/dev/zero of=/dev/null bs=100M count=1; sleep 1; touch /said/survived"
    limited = {"command": ["sh", "-c", script], "resources": {"limits": {"memory": "48Mi"}}, **node.mount}
    name = await node.run(limited, volumes=[node.volume], restartPolicy="Never")
    status = await node.until(name, is_ready)
    kubepods = f"{process.name}/node/kubepods"
    own = f"{kubepods}/burstable/*/{status['containerStatuses'][0]['containerID'].rpartition('/')[2]}"
    if is_unified():
        expected = {f"{kubepods}/memory.max": 3 << 30, f"{kubepods}/cpu.weight": 313, f"{own}/memory.swap.max": 0}
    else:
        expected = {f"memory/{kubepods}/memory.limit_in_bytes": 3 << 30, f"cpu/{kubepods}/cpu.shares": 8192}
        if (ROOT / "memory/memory.memsw.limit_in_bytes").exists():
            expected[f"memory/{own}/memory.memsw.limit_in_bytes"] = 48 << 20
    assert {pattern: int(file.read_text()) for pattern in expected for file in ROOT.glob(pattern)} == expected
    (node.shared / "go").touch()
    await node.until(name, lambda status: status["phase"] != "Running")
    assert (node.shared / "survived").exists() is not is_unified(), "only cgroup v2 kills all processes of a container"


async def test_real_shims_are_found_and_a_process_with_their_command_line_is_not(node, process):
    await node.until(await node.run({"command": ["sleep", "1000"]}), is_ready)
    words = ["containerd-shim", "-c", "read line", "-namespace", "k8s.io", "-id", "guest", "-address", str(process.socket)]
    guest = await asyncio.create_subprocess_exec(*words, executable="/bin/sh", stdin=asyncio.subprocess.PIPE)
    try:
        sandboxes = {shim.id for shim in running_shims(process.socket)}
    finally:
        await guest.communicate(b"\n")
    assert sandboxes and "guest" not in sandboxes

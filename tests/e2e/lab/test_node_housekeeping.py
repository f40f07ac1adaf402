"""A node looks after its memory, process ids, disk and images, and shuts down gracefully: one lab, whose thresholds the tests reach."""

import json
import os
import shutil
import signal
import socket
import threading
import time
from contextlib import contextmanager, suppress

import pytest

from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, is_unified
from moorings_labs.cluster import run
from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.pytest_plugin import MOORINGS, temporary_lab
from moorings_testing.builders import deployment
from tests.support import registry

from . import places
from .pods_support import IMAGE, container, pod, room

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
NODE = "node-1"
CLUSTER = """
kubelet:
  evictionHard: {{memory.available: 1200Mi, pid.available: 500, imagefs.available: 20Mi, imagefs.inodesFree: 500}}
  evictionSoft: {{pid.available: 1000}}
  evictionSoftGracePeriod: {{pid.available: 8s}}
  evictionMaxPodGracePeriod: 2
  evictionPressureTransitionPeriod: 3s
  imageMinimumGCAge: 0s
  seccompDefault: true
  shutdownGracePeriodByPodPriority: [{{priority: 0, shutdownGracePeriodSeconds: 10}}, {{priority: 1000, shutdownGracePeriodSeconds: 10}}]
  imageCredentialProviderConfig: {directory}/providers.yaml
  imageCredentialProviderBinDir: {directory}
lab: {{mounts: [{directory}], nodes: [{{name: server, roles: [server]}}, {{name: node-1, memory: 2Gi}}]}}
"""
IMPORTANT = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "important"}, "value": 1000}
PROTOCOL = "credentialprovider.kubelet.k8s.io/v1"
ANYWHERE = {"tolerations": [{"operator": "Exists"}], "nodeName": NODE}


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("housekeeping")


@pytest.fixture(scope="module")
def small(directory, request):
    (directory / "cluster.yaml").write_text(CLUSTER.format(directory=directory))
    (directory / "providers.yaml").write_text("providers: []")
    with temporary_lab(directory / "cluster.yaml", request) as lab:
        lab.apply(json.dumps(IMPORTANT))
        yield lab


@pytest.fixture
def pods(small):
    small.wait_for("the node has no pressure", lambda: true_conditions(small) == ["Ready"], timeout=60)
    with room(small) as made:
        yield made


@pytest.mark.security(3, 10)
def test_with_seccomp_default_a_plain_container_is_filtered_and_cis_finds_its_agent_closed(small, pods):
    unconfined = container(securityContext={"seccompProfile": {"type": "Unconfined"}})
    pods.apply(pod("plain", **ANYWHERE), pod("unconfined", unconfined, **ANYWHERE))
    pods.ready("plain", "unconfined")
    assert [pods.sh(name, "grep Seccomp: /proc/self/status").split()[1] for name in ("plain", "unconfined")] == ["2", "0"]
    rows = run([*MOORINGS, "cis", "--kubeconfig", str(small.kubeconfig)], check=False).stdout
    assert "PASS 10 seccomp" in rows and "1 of 1 agents are reached, and refuse anonymous requests" in rows
    assert "PASS 17 file modes" in rows


def true_conditions(lab):
    return [c["type"] for c in lab.get("node", NODE)["status"]["conditions"] if c["status"] == "True"]


def node_events(lab, reason):
    return [event["message"] for event in lab.get("events", f"--field-selector=reason={reason}")["items"]]


def evicted(pods, name, resource):
    status = pods.phase(name, "Failed", timeout=60)["status"]
    assert (status["reason"], status["message"].partition(". ")[0]) == ("Evicted", f"The node was low on resource: {resource}")
    assert [c["reason"] for c in status["conditions"] if c["type"] == "DisruptionTarget"] == ["TerminationByKubelet"]
    return status["message"]


def ctr(lab, *words):
    return lab.node(NODE, "ctr", "--address", str(places.layout(lab).node_run(NODE) / "containerd.sock"), "-n", "k8s.io", *words)


def load(lab, directory, name, size):
    (directory / "content").write_bytes(os.urandom(size))
    write_archive(directory / "image.tar", Image((name,), files={"content": directory / "content"}))
    lab.moorings("image", "load", str(directory / "image.tar"))


def test_under_memory_pressure_the_pod_beyond_its_request_is_evicted(small, pods):
    def filling(name, mebibytes, request, **spec):
        script = f"dd if=/dev/zero of=/memory/file bs=1M count={mebibytes}; exec sleep 3600"
        main = container(script=script, resources={"requests": {"memory": request}}, volumeMounts=[{"name": "m", "mountPath": "/memory"}])
        return pod(name, main, volumes=[{"name": "m", "emptyDir": {"medium": "Memory"}}], **spec)

    assert small.get("node", NODE)["status"]["allocatable"]["memory"] == "848Mi"
    pods.apply(filling("within", 100, "150Mi"))
    pods.ready("within")
    pods.apply(filling("beyond", 800, "10Mi", priorityClassName="important"))
    assert "Pod beyond was using" in evicted(pods, "beyond", "memory")
    small.wait_for("the events", lambda: node_events(small, "NodeHasInsufficientMemory") and node_events(small, "EvictionThresholdMet"))
    small.wait_for("the pressure ends", lambda: true_conditions(small) == ["Ready"])
    assert pods.get("within")["status"]["phase"] == "Running"
    metrics = small.kubectl("get", "--raw", f"/api/v1/nodes/{NODE}/proxy/metrics").stdout
    assert 'kubelet_evictions_total{eviction_signal="memory.available"} 1' in metrics


def test_under_pid_pressure_the_pod_with_the_most_processes_is_evicted(small, pods):
    group = (ROOT if is_unified() else ROOT / "pids") / places.layout(small).cgroup / NODE
    pods.apply(pod("few"))
    pods.ready("few")
    (group / "pids.max").write_text(str(int((group / "pids.current").read_text()) + 1100))
    try:
        pods.apply(pod("many", container(script="for i in $(seq 700); do sleep 3600 & done; wait")))
        evicted(pods, "many", "pids")
    finally:
        (group / "pids.max").write_text("max")
    assert pods.get("few")["status"]["phase"] == "Running"


def test_a_soft_threshold_evicts_after_its_grace_period_and_gives_the_pod_time_to_end(small, pods, directory):
    group = (ROOT if is_unified() else ROOT / "pids") / places.layout(small).cgroup / NODE
    script = "trap 'sleep 1; touch /out/ended; exit' TERM; for i in $(seq 20); do sleep 3600 & done; wait"
    main = container(script=script, volumeMounts=[{"name": "out", "mountPath": "/out"}])
    pods.apply(pod("polite", main, volumes=[{"name": "out", "hostPath": {"path": str(directory)}}], terminationGracePeriodSeconds=30))
    pods.ready("polite")
    begun = time.monotonic()
    (group / "pids.max").write_text(str(int((group / "pids.current").read_text()) + 800))
    try:
        small.wait_for("the pressure", lambda: "PIDPressure" in true_conditions(small))
        evicted(pods, "polite", "pids")
    finally:
        (group / "pids.max").write_text("max")
    assert time.monotonic() - begun > 8 and (directory / "ended").exists()


def test_a_private_image_comes_through_a_mirror_with_a_plugin_s_credentials_and_reports_progress(small, pods, directory):
    image, at = "private.example/large:1", places.layout(small).address(254)
    auth = {"private.example": {"username": registry.USER, "password": registry.PASSWORD}}
    answer = {"apiVersion": PROTOCOL, "kind": "CredentialProviderResponse", "cacheKeyType": "Registry", "auth": auth}
    (directory / "plugin").write_text(f"#!/bin/sh\ncat > {directory}/request\necho '{json.dumps(answer)}'\n")
    (directory / "plugin").chmod(0o755)
    provider = {"name": "plugin", "apiVersion": PROTOCOL, "matchImages": ["private.example"], "defaultCacheDuration": "1h"}
    provider["tokenAttributes"] = {"serviceAccountTokenAudience": "registry", "cacheType": "Token", "requireServiceAccount": True}
    (directory / "providers.yaml").write_text(json.dumps({"providers": [provider]}))
    small.apply(registry.TOKENS_FOR_NODES)
    with registry.serving(small, "private.example", directory, private=True) as images, holding(at, registry.PORT) as (port, go_on):
        load(small, directory, image, 4 << 20)
        images.push(image)
        ctr(small, "images", "rm", "--sync", *[line for line in ctr(small, "images", "ls", "-q").split() if _is_loaded(small, line)])
        shutil.rmtree(places.layout(small).registries(NODE) / "private.example")
        mirrors = f"  registryMirrors: {{private.example: ['http://{at}:{port}']}}\nlab:"
        (directory / "cluster.yaml").write_text(CLUSTER.format(directory=directory).replace("lab:", mirrors))
        small.moorings("apply", "-f", str(directory / "cluster.yaml"))
        main = container(script="ls /image; exec sleep 3600", volumeMounts=[{"name": "i", "mountPath": "/image"}])
        pods.apply(pod("pulling", main, volumes=[{"name": "i", "image": {"reference": image}}]))
        small.wait_for("progress", lambda: [text for text in pods.events("pulling", "Pulling") if "MiB of 1 unfinished layer" in text], 90)
        go_on.set()
        pods.ready("pulling")
    small.wait_for("its log", lambda: "content" in pods.logs("pulling"))
    spec = {"token": json.loads((directory / "request").read_text())["serviceAccountToken"], "audiences": ["registry"]}
    review = json.dumps({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": spec})
    user = json.loads(small.kubectl("create", "-f", "-", "-o", "json", stdin=review).stdout)["status"]["user"]
    assert user["extra"]["authentication.kubernetes.io/pod-name"] == ["pulling"]


def _is_loaded(lab, name):
    """Whether a name is one of an image that a test has loaded: the base images stay."""
    listed = {line.split()[0]: line.split()[2] for line in ctr(lab, "images", "ls").splitlines()[1:]}
    return listed[name] not in {digest for each, digest in listed.items() if each.startswith("moorings.dev/")}


@contextmanager
def holding(address, port):
    """A TCP proxy that holds back each connection's answer after 2 MiB, until its event is set."""
    listener, go_on = socket.create_server((address, 0)), threading.Event()

    def copy(source, target):
        passed = 0
        with suppress(OSError):
            while data := source.recv(65536):
                if (passed := passed + len(data)) > 2 << 20:
                    go_on.wait()
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
        source.close()

    def accept():
        with suppress(OSError):
            while True:
                ends = listener.accept()[0], socket.create_connection((address, port))
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=copy, args=pair, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    try:
        yield listener.getsockname()[1], go_on
    finally:
        go_on.set()
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()


def test_a_node_that_shuts_down_ends_its_pods_in_order_of_priority(small, pods, directory):
    def slow(name, seconds, **spec):
        script = (
            f"trap 'echo {name} >> /out/order; sleep {seconds}; echo {name} ended >> /out/order; exit' TERM; touch /up; sleep 3600 & wait"
        )
        ready = {"exec": {"command": ["ls", "/up"]}, "periodSeconds": 1}
        main = container(script=script, volumeMounts=[{"name": "out", "mountPath": "/out"}], readinessProbe=ready)
        return pod(name, main, volumes=[{"name": "out", "hostPath": {"path": str(directory)}}], terminationGracePeriodSeconds=30, **spec)

    pods.apply(slow("high", 0, priorityClassName="important", **ANYWHERE), slow("low", 2, **ANYWHERE))
    pods.ready("high", "low")
    small.moorings("node", "shutdown", NODE)
    assert (directory / "order").read_text().splitlines() == ["low", "low ended", "high", "high ended"]
    assert [(pods.get(name)["status"]["phase"], pods.get(name)["status"]["reason"]) for name in ("high", "low")] == [
        ("Failed", "Terminated")
    ] * 2
    assert "Ready" not in true_conditions(small)
    small.moorings("node", "start", NODE)


@pytest.fixture(scope="module")
def small_disk(small, directory):
    """containerd has a disk of 160 MiB from now on."""
    disk, place = directory / "disk", places.layout(small).node_root(NODE) / "containerd"
    containerd = places.program_pid(small, NODE, "containerd")
    os.kill(containerd, signal.SIGSTOP)  # it deletes snapshots in the background
    run(["truncate", "-s", "160M", str(disk)])
    run(["mkfs.ext4", "-q", "-m", "0", "-N", "6000", "-d", str(place), str(disk)])
    small.node(NODE, "mount", "-o", "loop", str(disk), str(place))
    os.kill(containerd, signal.SIGKILL)  # the node starts it again, on the small disk
    small.wait_for("containerd is back", lambda: IMAGE in ctr(small, "images", "ls", "-q"))


@pytest.mark.usefixtures("small_disk")
def test_a_full_image_disk_loses_unused_images_first_and_then_the_pod_that_fills_it(small, pods, directory):
    def free():
        return int(pods.sh("writer", "df -m / | awk 'END {print $(NF-2)}'"))

    def leave(mebibytes, file):
        """Return the MiB that were written."""
        found = free()
        assert found < 160, "the pod is not on the small disk"
        pods.sh("writer", f"head -c {found - mebibytes}m /dev/zero > {file}", check=False)
        return found - mebibytes

    pods.apply(pod("quiet", **ANYWHERE), pod("writer", **ANYWHERE), pod("toucher", **ANYWHERE))
    pods.ready("quiet", "writer", "toucher")
    without_image = free()
    load(small, directory, "unused.example/large:1", 20 << 20)

    written = leave(15, "/first")
    small.wait_for("the image is deleted", lambda: "unused.example" not in ctr(small, "images", "ls", "-q"))
    small.wait_for("its room is free", lambda: free() >= without_image - written - 5)  # containerd frees it after the name
    small.wait_for("the pressure ends", lambda: true_conditions(small) == ["Ready"])
    assert {IMAGE, "moorings.dev/pause:1"} <= set(ctr(small, "images", "ls", "-q").split())
    assert pods.get("writer")["status"]["phase"] == "Running"

    leave(15, "/second")
    evicted(pods, "writer", "ephemeral-storage")
    pods.sh("toucher", "mkdir /many; cd /many; seq $(df -i / | awk 'END {print $(NF-2) - 300}') | xargs touch", check=False)
    evicted(pods, "toucher", "inodes")
    assert pods.get("quiet")["status"]["phase"] == "Running"


@pytest.mark.long
@pytest.mark.security(16)
@pytest.mark.usefixtures("small_disk")
def test_a_layer_that_unpacks_to_more_than_the_disk_fails_its_pod_alone_and_leaves_the_room_free(small, pods, directory):
    def free():
        return int(pods.sh("bystander", "df -m / | awk 'END {print $(NF-2)}'"))

    pods.apply(pod("bystander", **ANYWHERE))
    pods.ready("bystander")
    before, running = free(), pods.status("bystander")["containerID"]
    assert before < 160, "the pod is not on the small disk"
    (directory / "oversized").mkdir()
    with registry.serving(small, "oversized.example", directory / "oversized") as images:
        images.push_zeros("zeros", 200 << 20)
        pods.apply(pod("oversized", container(image="oversized.example/zeros:1"), **ANYWHERE))
        small.wait_for("the reason", lambda: any("no space left on device" in text for text in pods.events("oversized", "Failed")), 60)
        pods.kubectl("delete", "pod", "oversized")
    small.wait_for("the room is free", lambda: free() >= before - 5, 60)
    small.wait_for("the node has no pressure", lambda: true_conditions(small) == ["Ready"])
    # The pull may have caused pressure that the Node does not show yet. The agent then rejects a pod, and a controller replaces it.
    replicated = deployment("next", "")
    replicated["spec"]["template"]["spec"] = pod("next")["spec"]
    pods.apply(replicated)
    small.wait_for("another pod runs", lambda: pods.get("next", "deployment")["status"].get("readyReplicas"), 60)
    assert pods.status("bystander")["containerID"] == running and pods.get("bystander")["status"]["phase"] == "Running"

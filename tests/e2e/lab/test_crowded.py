"""A lab of more than 16 real nodes: they are forked from a zygote, and the pods of a node share a shim."""

import os
import signal
import socket
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from moorings_core.base.descriptors import opened
from moorings_core.kernel.proc_files import command_line
from moorings_core.kubernetes.cri import shared_shim
from moorings_core.ports.cluster import UNCROWDED_NODES
from moorings_core.ports.runtime import SHIM_GROUP
from moorings_labs.host import cgroups
from moorings_labs.node.node_processes import first_process, program_of
from moorings_labs.pytest_plugin import temporary_lab

from . import places
from .pods_support import IMAGE, container, pod, room

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180), pytest.mark.alone]
CLUSTER = f"lab: {{profile: default, nodes: [{{name: server, roles: [server]}}, {{count: {UNCROWDED_NODES + 1}}}]}}"


@pytest.fixture(scope="module")
def crowded(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture
def pods(crowded):
    with room(crowded) as made:
        yield made


def processes(lab, node, word):
    return [pid for pid in cgroups.members(places.layout(lab).cgroup, node) if word in command_line(pid)]


def start(pods, node, *names):
    for name in names:
        pods.apply(pod(name, container(script="hostname; exec sleep 3600"), nodeName=node))
        pods.ready(name)


def ctr(lab, node, *words, **options):
    address = places.layout(lab).node_run(node) / "containerd.sock"
    return lab.moorings("exec", node, "--", "ctr", "-a", str(address), "-n", "k8s.io", *words, **options)


def run_beside_pods(lab, node, name, kind):
    annotations = (f"--annotation={SHIM_GROUP}=pods-", f"--annotation=io.kubernetes.cri.container-type={kind}")
    ctr(lab, node, "run", "-d", f"--cgroup=/{places.layout(lab).cgroup}/{node}/{name}", *annotations, IMAGE, name, "sleep", "7654321")
    assert processes(lab, node, b"7654321")


@contextmanager
def ending_shim(lab, node):
    """Stand in for a shim that ends just as a task joins it; the block causes the task."""
    (file,) = Path(f"/proc/{first_process(places.layout(lab), node)}/root/run/containerd/s").iterdir()
    with opened(file.parent) as directory, socket.socket(socket.AF_UNIX) as listener:
        file.unlink()
        listener.bind(f"/proc/self/fd/{directory}/{file.name}")  # the whole path is too long for a socket
        listener.listen()
        listener.settimeout(120)
        yield
        listener.accept()[0].close()  # `shim start` finds the shim alive
        with closing(listener.accept()[0]):  # containerd
            file.unlink()


def test_a_forked_agent_is_like_the_one_that_is_executed_after_it(crowded, pods):
    def facts():
        pid = crowded.wait_for("the agent", lambda: program_of(places.layout(crowded), "node-1", "agent"))
        crowded.wait_for("its DNS", lambda: pods.sh("client", "nslookup kubernetes.default.svc.cluster.local"))
        links = {name: os.readlink(f"/proc/{pid}/{name}") for name in ("fd/0", "fd/1", "fd/2", "fd/3", "fd/4", "cwd")}
        nice, groups = os.getpriority(os.PRIO_PROCESS, pid), Path(f"/proc/{pid}/cgroup").read_text()
        return pid, (command_line(pid).rstrip(b"\0"), links, nice, groups)

    start(pods, "node-1", "client")
    forked, before = facts()
    assert b"LISTEN_FDS" not in Path(f"/proc/{forked}/environ").read_bytes(), "it was executed"
    os.kill(forked, signal.SIGTERM)
    crowded.wait_for("its end", lambda: not command_line(forked))
    assert facts()[1] == before


@pytest.mark.parametrize("kind", ["mnt", "pid", "net", "uts", "ipc"])
def test_forked_nodes_have_namespaces_of_their_own(crowded, kind):
    pids = [os.getpid(), *(first_process(places.layout(crowded), node) for node in ("node-2", "node-3"))]
    assert len({os.readlink(f"/proc/{pid}/ns/{kind}") for pid in pids}) == 3


def test_pods_outlive_the_first_one_of_their_shim_an_orphan_and_containerd(crowded, pods):
    start(pods, "node-2", "first", "second")
    (shim,) = processes(crowded, "node-2", b"containerd-shim")
    pods.kubectl("delete", "pod", "first")
    run_beside_pods(crowded, "node-2", "orphan", "sandbox")
    crowded.wait_for("the orphan's end", lambda: not processes(crowded, "node-2", b"7654321"), 60)
    os.kill(program_of(places.layout(crowded), "node-2", "containerd"), signal.SIGKILL)
    start(pods, "node-2", "third")
    assert (pods.sh("second", "hostname"), pods.logs("third"), pods.status("second")["restartCount"]) == ("second", "third\n", 0)
    assert processes(crowded, "node-2", b"containerd-shim") == [shim]
    pods.kubectl("delete", "pod", "second", "third")
    crowded.wait_for("the shim's end", lambda: not command_line(shim), 60)


def test_a_lost_task_is_deleted_without_the_pods_of_its_shim(crowded, pods):
    start(pods, "node-3", "stays")
    run_beside_pods(crowded, "node-3", "lost", "container")
    message = 'failed to delete containerd container "lost": cannot delete running task lost: failed precondition'
    shared_shim.delete_lost_task(places.layout(crowded).node_run("node-3") / "containerd.sock", message)
    assert not processes(crowded, "node-3", b"7654321")
    assert (pods.sh("stays", "hostname"), pods.status("stays")["restartCount"]) == ("stays", 0)


def test_up_forks_a_node_that_was_powered_off_and_leaves_the_others(crowded, pods):
    other = first_process(places.layout(crowded), "node-5")
    crowded.moorings("node", "poweroff", "node-4")
    assert not processes(crowded, "node-4", b"")
    crowded.moorings("up", "--no-merge")
    start(pods, "node-4", "back")
    assert first_process(places.layout(crowded), "node-5") == other


def test_a_sandbox_whose_shim_ends_as_it_joins_starts_without_a_failure(crowded, pods):
    start(pods, "node-6", "first")
    with ending_shim(crowded, "node-6"):
        pods.apply(pod("second", nodeName="node-6"))
    pods.ready("second")
    assert pods.events("second", "FailedCreatePodSandBox") == []


def test_a_container_whose_shim_ends_as_it_joins_does_not_fail_its_pod(crowded, pods):
    gate = container("gate", "until [ -e /tmp/open ]; do sleep 0.1; done")
    pods.apply(pod("once", container(script="echo ran"), initContainers=[gate], restartPolicy="Never", nodeName="node-7"))
    crowded.wait_for("the init container runs", lambda: "running" in pods.status("once", "gate").get("state", {}))
    with ending_shim(crowded, "node-7"):
        pods.sh("once", "touch /tmp/open", "gate", check=False)  # its container may end first
    pods.phase("once", "Succeeded")
    assert (pods.logs("once"), pods.status("once")["restartCount"]) == ("ran\n", 0)
    assert "failed to create containerd task" in pods.events("once", "Failed")[0]


def test_sandboxes_that_come_while_their_shim_starts_or_ends_do_not_fail(pods):
    template = {"spec": pod("job", container(script="true"), restartPolicy="Never")["spec"]}
    spec = {"completions": 100, "parallelism": 2 * UNCROWDED_NODES, "backoffLimit": 0, "template": template}
    pods.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "many"}, "spec": spec})
    conditions = pods.lab.wait_for("the Job's end", lambda: pods.get("many", "job")["status"].get("conditions"), 120)
    assert conditions[0]["type"] in ("SuccessCriteriaMet", "Complete"), pods.kubectl("get", "events", "--field-selector", "type=Warning")
    assert pods.kubectl("get", "events", "--field-selector", "reason=FailedCreatePodSandBox") == ""

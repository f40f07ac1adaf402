"""A user's images, commands and clients in a lab."""

import json
import os
import pty
import socket
import subprocess
from contextlib import ExitStack

import httpx
import pytest

from moorings_labs import layout
from moorings_labs.cluster import CommandFailed, run
from moorings_labs.endpoints import NoSuchEndpoint
from moorings_labs.image import image_archive, image_store
from moorings_labs.lab import LabError
from moorings_labs.node.container_exec import NotStarted
from moorings_labs.outcomes import CommandTimeout, LabWarning
from moorings_labs.pytest_plugin import MOORINGS, temporary_lab
from moorings_testing import builders
from tests.support import oci_directory

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(400)]
CLUSTER = """
cloud: {backend: metal}
lab:
  profile: default
  nodes: [{count: 2}]
  hosts: [{name: laptop}]
  images: [moorings.dev/python:1, own]
  manifests: [app.yaml]
"""
APP = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeName: node-2
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: moorings.dev/python:1
        command: [serve, "8080", hello]
        workingDir: /tmp
        securityContext: {runAsUser: 1000}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
      - {name: helper, image: "own:1"}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec: {nodeName: node-1, containers: [{name: main, image: "moorings.dev/busybox:1"}]}
"""


def pod(name, node, image):
    return json.dumps(builders.pod(name, "", node=node, image=image))


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    oci_directory.write(folder / "own", "1", "BUILD=first")
    (folder / "cluster.yaml").write_text(CLUSTER)
    (folder / "app.yaml").write_text(APP)
    return folder


@pytest.fixture(scope="module")
def lab(project, request):
    with ExitStack() as stack:
        umask = os.umask(0o077)  # must not keep the user of `web` from its image's files
        try:
            lab = stack.enter_context(temporary_lab(project, request))
        finally:
            os.umask(umask)
        lab.wait_for("the Service", lambda: lab.exec("client", "nc", "-z", "-w2", "web", "80"))
        yield lab


def test_the_usual_probes_succeed(lab):
    assert lab.exec("client", "sh", "-c", "nslookup web && nslookup web.default && wget -T 20 -qO- web").stdout.endswith("hello\n")


@pytest.mark.parametrize("source", ["client", "deploy/web", "node-1", "laptop"])
def test_a_client_and_the_labs_methods_work_inside(lab, source):
    with lab.inside(source):
        lab.load("http://web/", source, rate=5).stop()
        assert httpx.get("http://web/", timeout=30).text == "hello\n"
        assert lab.kubectl("get", "svc", "web")


def test_a_fault_of_the_block_hits_the_client(lab):
    with lab.inside("client"):
        with lab.fault("partition", "client", peer="app=web") as fault, pytest.raises(TimeoutError):
            socket.create_connection(("web", 80), timeout=0.5)
        assert fault.hits
        with lab.fault("link-down", "node-1"):
            assert lab.get("svc", "web")
        lab.wait_for("the link", lambda: lab.exec("client", "nc", "-z", "-w2", "web", "80"))
        with socket.create_connection(("web", 80), timeout=30) as connection:
            assert connection.getsockname()[0] == lab.pod_ip("client")


def test_exec_behind_a_partition_is_like_kubectls(lab):
    name = lab.get("pods", "-l", "app=web")["items"][0]["metadata"]["name"]
    script = "id; pwd; env | grep -v SHLVL | sort; grep -E '^(Cap|Seccomp:|NoNew)' /proc/self/status; cat /proc/self/cgroup -"
    expected = lab.kubectl("exec", "-i", name, "--", "sh", "-c", script, stdin="text").stdout
    with lab.fault("partition", "node-2"):
        assert not lab.exec("client", "wget", "-T1", "web", check=False)
        for text in (name, "app=web", "deploy/web", "default/svc/web"):
            assert lab.exec(text, "sh", "-c", script, stdin="text").stdout == expected
        done = run([*MOORINGS, "exec", "--name", lab.name, "deploy/web", "--", "sh", "-c", "cat; exit 7"], stdin="text", check=False)
        assert (done.returncode, done.stdout) == (7, "text")
        assert lab.exec("app=web", "sh", "-c", "echo $BUILD", container="helper").stdout == "first\n"
    lab.wait_ready("svc/web")


def test_a_pod_gets_the_users_terminal(lab):
    ours, theirs = pty.openpty()
    with open(ours, "rb"), open(theirs, "wb") as terminal:
        command = [*MOORINGS, "exec", f"{lab.name}/client", "--", "test", "-t", "0"]
        assert subprocess.call(command, stdin=terminal, stdout=terminal, stderr=terminal, timeout=60) == 0


def test_a_timeout_kills_the_command(lab):
    with pytest.raises(CommandTimeout, match=r"after 1s.*\nbegun"):
        lab.exec("client", "sh", "-c", "echo begun; sleep 777 | cat", timeout=1, check=False)
    lab.wait_for("its end", lambda: "sleep 777" not in lab.exec("client", "ps").stdout)


def test_a_command_that_never_ran_is_not_a_blocked_request(lab):
    with pytest.raises(NoSuchEndpoint):
        lab.exec("app=typo", "true", check=False)
    with pytest.raises(NotStarted, match="curl"):
        lab.exec("app=web", "curl", check=False)
    for name, program in (("typo", "true"), ("client", "curl")):
        with pytest.warns(LabWarning, match="did not start"):
            lab.exec(name, program, check=False)


def test_a_program_that_a_shell_does_not_find_warns(lab):
    with pytest.warns(LabWarning, match="curl: not found"):
        lab.exec("client", "sh", "-c", "curl web", check=False, timeout=30)


@pytest.mark.parametrize(("node", "program"), [("typo", "true"), ("node-1", "typo"), ("laptop", "typo")])
def test_a_nodes_command_that_never_ran_warns(lab, node, program):
    with pytest.warns(LabWarning, match=r"did not start.*typo"):
        lab.node(node, program, check=False)


@pytest.fixture
def broken_pod(lab):
    manifest = json.loads(pod("broken", "node-2", image_archive.DEMO))
    manifest["spec"]["containers"][0]["command"] = ["typo"]
    lab.apply(json.dumps(manifest))
    lab.wait_for("its back-off", lambda: "CrashLoopBackOff" in str(lab.get("pod", "broken")["status"]), timeout=60)
    yield "broken"
    lab.delete("pod", "broken")


def test_exec_in_a_crashed_container_warns(lab, broken_pod):
    with pytest.warns(LabWarning, match="did not start"):
        lab.exec(broken_pod, "true", check=False)


def test_a_wait_says_why_a_container_crashed(lab, broken_pod):
    with pytest.raises(CommandFailed, match=r"typo.*not found"):
        lab.wait_ready(f"pod/{broken_pod}", timeout=0.1)


def test_wait_ready_needs_pods_and_a_complete_rollout(lab):
    with pytest.raises(CommandFailed, match="has no pod"):
        lab.wait_ready("app=typo", timeout=0.1)
    before = lab.pod_ip("deploy/web")
    lab.kubectl("rollout", "restart", "deploy/web")
    lab.wait_ready("deploy/web", "client")
    assert lab.pod_ip("app=web") != before


def test_traffic(lab):
    done = lab.moorings("traffic", "http://web/", "--from=client", "--rate=5", "--duration=1s", "-o", "json", check=False)
    assert json.loads(done.stdout)["answered"]


def test_latest_warns_in_python_and_in_a_changed_file(lab, project):
    image_archive.busybox_archive(project / "new.tar", ("new:latest",))
    with pytest.warns(LabWarning, match="imagePullPolicy"):
        assert lab.load_image(project / "new.tar") == ["docker.io/library/new:latest"]
    (project / "cluster.yaml").write_text(CLUSTER.replace("own]", "own, new.tar]"))
    done = lab.moorings("apply", "-f", str(project / "cluster.yaml"))
    assert "new:latest has the tag" in done.stdout + done.stderr


def test_later_nodes_get_the_last_good_build(lab, tmp_path):
    lab.moorings("node", "poweroff", "node-1")
    kept = len(image_store.archives(layout.find(lab.name)))
    lab.moorings("image", "load", str(oci_directory.write(tmp_path / "second", "own:1", "BUILD=second")))
    broken = oci_directory.write(tmp_path / "third", "own:1", "BUILD=third")
    min(broken.glob("blobs/*/*"), key=os.path.getsize).unlink()
    with pytest.raises(LabError, match="importing"):
        lab.load_image(broken)
    assert len(image_store.archives(layout.find(lab.name))) == kept
    lab.moorings("node", "start", "node-1")
    lab.moorings("node", "add", "node-3")
    for node in ("node-1", "node-3"):
        (tmp_path / "pod.json").write_text(pod(node, node, "own:1"))
        lab.apply(tmp_path / "pod.json")
        lab.wait_ready(f"pod/{node}")
        assert lab.exec(node, "sh", "-c", "echo $BUILD", timeout=10).stdout == "second\n"


def test_a_failed_up_names_the_pod_and_leaves_a_folder(tmp_path):
    (tmp_path / "pod.json").write_text(pod("shop", "node-1", "localhost/missing:1"))
    (tmp_path / "cluster.yaml").write_text("lab: {nodes: [{count: 1}], manifests: [pod.json]}")
    flags = ["--wait=15", f"--failures={tmp_path}/failures"]
    reason = r"pod default/shop: .*missing:1.*(ErrImagePull|ImagePullBackOff).*\n.*lab.images"
    with pytest.raises(CommandFailed, match=reason), temporary_lab(tmp_path, flags=flags):
        pass
    (timeline,) = tmp_path.glob("failures/up-*/timeline.html")
    assert "missing:1" in (timeline.parent / "objects/pods.yaml").read_text()

"""A node is a machine: what it has of its own, what it reads of the machine, and what outlasts `down`."""

import itertools
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from moorings_core.kernel import loop_devices, mounts
from moorings_labs import layout
from moorings_labs.lab import find_lab
from moorings_labs.node import bytecode, node_namespaces
from moorings_labs.pytest_plugin import temporary_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
CLUSTER = """
server: {audit: {directory: DIR/audit}}
lab:
  profile: default
  nodes: [{count: 2}]
  mounts: [DIR/out, {hostPath: DIR/in, nodePath: /mnt/in, readOnly: true}]
"""
ALONE = "lab: {profile: default, nodes: [{name: node-1, roles: [server, node]}]}"
MARK = f"moorings-test-{os.getpid()}"
DURABLE = ("/", "/etc", "/opt", "/var/lib", "/tmp", "/home", "/usr/local", f"/{MARK}-data", "/opt/cni/bin", "/etc/cni/net.d")
VOLATILE = ("/run", "/dev", "/dev/shm")


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    path = tmp_path_factory.mktemp("machine")
    for name in ("in", "out", "usb stick,1"):
        (path / name).mkdir()
    (path / "in/file").write_text("input")
    mounts.mount("tmpfs", path / "usb stick,1", "tmpfs")
    yield path
    mounts.unmount_all(path / "usb stick,1")


@pytest.fixture(scope="module")
def lab(directory, request):
    with temporary_lab(CLUSTER.replace("DIR", str(directory)), request) as lab:
        yield lab


def start_pod(lab, name, *paths):
    """Start a pod on node-1 that has the paths as /0, /1 and so on."""
    volumes = [{"name": f"v{index}", "hostPath": {"path": str(path)}} for index, path in enumerate(paths)]
    places = [{"name": f"v{index}", "mountPath": f"/{index}"} for index in range(len(paths))]
    container = {"name": "main", "image": "moorings.dev/busybox:1", "volumeMounts": places}
    spec = {"nodeName": "node-1", "containers": [container], "volumes": volumes}
    lab.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
    lab.wait_ready(name)


def marked(lab, node):
    return tuple(lab.node(node, "sh", "-c", f"for d; do [ ! -e $d/{MARK} ] || echo $d; done", "sh", *DURABLE, *VOLATILE).split())


def power_cycle(lab, node):
    lab.moorings("node", "poweroff", node)
    lab.moorings("node", "start", node)


def test_what_a_pod_writes_stays_in_its_node(lab):
    paths = (*DURABLE, *VOLATILE)
    start_pod(lab, "writer", *paths)
    lab.exec("writer", "touch", *(f"/{index}/{MARK}" for index in range(len(paths))))
    assert [path for path in paths if Path(path, MARK).exists()] == []
    assert marked(lab, "node-1") == paths
    assert marked(lab, "node-2") == ()
    power_cycle(lab, "node-1")
    assert marked(lab, "node-1") == DURABLE


def test_a_pod_reads_what_the_machine_creates_and_replaces_later(lab, tmp_path):
    start_pod(lab, "reader", tmp_path)
    assert lab.exec("reader", "cat", "/0/file", check=False).returncode == 1
    for text in ("first", "second"):
        (tmp_path / "new").write_text(text)
        (tmp_path / "new").replace(tmp_path / "file")
        lab.wait_for(text, lambda text=text: lab.exec("reader", "cat", "/0/file").stdout == text)
    lab.exec("reader", "rm", "/0/file")
    assert (tmp_path / "file").read_text() == "second"


def test_a_command_sees_a_new_file_at_once(lab, tmp_path):
    place = find_lab(lab.name).layout
    for file in (tmp_path / name for name in "abc"):
        assert subprocess.call([*node_namespaces.enter(place, "node-2"), "test", "-e", file]) == 1
        file.touch()
        assert subprocess.call([*node_namespaces.enter(place, "node-2"), "test", "-e", file]) == 0


def test_mounts_of_the_cluster_file_are_the_machines(lab, directory):
    start_pod(lab, "sharer", directory / "out", "/mnt/in")
    lab.exec("sharer", "cp", "/1/file", "/0/copy")
    assert (directory / "out/copy").read_text() == "input"
    assert "Read-only" in lab.exec("sharer", "touch", "/1/file", check=False).stderr


def test_directories_that_the_file_or_a_swap_names_are_the_machines(lab, directory):
    assert any(file.stat().st_size for file in (directory / "audit").iterdir())
    lab.moorings("swap", "storage", "local", "hostpath", "-p", f"root={directory}/pool", "-p", "shared=true")
    lab.node("node-2", "touch", f"{directory}/pool/{MARK}")
    assert {"directories", MARK} <= set(os.listdir(directory / "pool"))


def test_another_file_system_is_read_but_not_written_or_kept_busy(lab, directory):
    stick = directory / "usb stick,1"
    (stick / "file").write_text("machine\n")
    assert lab.node("node-2", "sh", "-c", 'echo node >>"$0"; cat "$0"', str(stick / "file")) == "machine\nnode\n"
    assert (stick / "file").read_text() == "machine\n"
    mounts.unmount(stick)
    lab.wait_for("the node lets go of it", lambda: "stick" not in lab.node("node-2", "cat", "/proc/mounts"))


def test_sysfs_has_the_nodes_links(lab):
    links = json.loads(lab.node("node-2", "ip", "-json", "link"))
    assert sorted(lab.node("node-2", "sh", "-c", "cat /sys/class/net/*/address").split()) == sorted(link["address"] for link in links)


def test_nodes_have_their_own_ids_and_report_a_reboot(lab):
    other, before = (node["status"]["nodeInfo"] for node in lab.get("nodes")["items"])
    power_cycle(lab, "node-2")
    after = lab.get("node", "node-2")["status"]["nodeInfo"]
    assert lab.kubectl("get", "--raw", "/api/v1/nodes/node-2/proxy/healthz").stdout == "ok"
    assert len({info["bootID"] for info in (other, before, after)}) == 3
    for field in ("machineID", "systemUUID"):
        assert other[field] != before[field] == after[field]
    lab.wait_for("the event", lambda: lab.get("events", "-A", "--field-selector=reason=Rebooted,involvedObject.name=node-2")["items"])


def test_a_rebooted_node_is_not_ready_until_its_pod_network_serves(lab):
    before = lab.get("node", "node-2")
    power_cycle(lab, "node-2")
    since = f"resourceVersion={before['metadata']['resourceVersion']}"
    changes = lab.kubectl("get", "--raw", f"/api/v1/nodes?watch=1&fieldSelector=metadata.name=node-2&{since}&timeoutSeconds=2").stdout
    statuses = [json.loads(line)["object"]["status"] for line in changes.splitlines()]
    of_this_boot = [status for status in statuses if status["nodeInfo"]["bootID"] != before["status"]["nodeInfo"]["bootID"]]
    reports = [condition for status in of_this_boot for condition in status["conditions"] if condition["type"] == "Ready"]
    assert [state for state, _ in itertools.groupby(report["status"] for report in reports)] == ["False", "True"]
    assert "the pod network has not started" in reports[0]["message"]


def test_the_machine_compiles_what_a_node_had_to(lab, tmp_path, monkeypatch):
    (tmp_path / "backend.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    lab.node("node-2", "env", "-i", f"PYTHONPATH={tmp_path}", sys.executable, "-c", "import backend")
    assert not list(tmp_path.glob("*/*.pyc"))
    bytecode.compile_missing(find_lab(lab.name).layout, ["node-2"])
    assert list(tmp_path.glob("__pycache__/backend.*.pyc"))


@pytest.fixture(params=["disk", "overlay"])
def labs_directory(request, tmp_path, monkeypatch):
    """In a CI system's container the labs' directory is on an overlay, which can't be the upper layer of another."""
    for name in ("lower", "upper", "work", "merged"):
        (tmp_path / name).mkdir()
    if request.param == "overlay":
        mounts.mount("overlay", tmp_path / "merged", "overlay", [f"{name}dir={tmp_path / name}" for name in ("lower", "upper", "work")])
        monkeypatch.setenv(layout.ROOT, str(tmp_path / "merged/labs"))
    yield layout.root()
    mounts.unmount_all(tmp_path / "merged")


def test_files_last_until_down_even_behind_a_loop_device(labs_directory):
    with temporary_lab(ALONE) as lab:
        start_pod(lab, "writer", "/opt")
        lab.exec("writer", "truncate", "-s", "1M", f"/0/{MARK}")
        power_cycle(lab, "node-1")
        lab.node("node-1", "losetup", "--find", f"/opt/{MARK}")
        assert list(loop_devices.attached(MARK))
    assert not list(loop_devices.attached(MARK))
    assert not (labs_directory / lab.name).exists()

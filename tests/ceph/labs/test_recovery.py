"""What backups and recovery need of the drivers: group snapshots, volumes that know their claims, and pods that outlive a dead volume."""

import json
import sys
from itertools import pairwise
from pathlib import Path

import pytest

from tests.e2e.lab.pods_support import NEVER_EVICTED
from tests.e2e.lab.test_volumes import apply, claim, pod, volume
from tests.support.volume_scan import scan

from .losses import PATIENCE, stateful_set

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(900)]
WRITER = """
i=0
while :; do
  i=$((i + 1))
  for d in one two; do echo $i | dd of=/$d/n conv=notrunc,fsync; done
  cut -d' ' -f1 /proc/uptime >> /dev/shm/times
  usleep 5000
done
"""


def on(node):
    return {"nodeSelector": {"kubernetes.io/hostname": node}, **NEVER_EVICTED}


def test_a_group_over_two_nodes_is_of_one_instant(lab, namespace):
    claims = [claim(name, storage="safe") for name in ("one", "two", "far")]
    for each in claims:
        each["metadata"]["labels"] = {"app": "db"}
    apply(lab, namespace, *claims, pod("writer", volume("one"), volume("two"), **on("node-1")), pod("far", volume("far"), **on("node-2")))
    for name in ("writer", "far"):
        lab.wait_ready(name, namespace=namespace, timeout=PATIENCE)
    lab.exec("writer", "sh", "-c", f"({WRITER}) > /dev/null 2>&1 &", namespace=namespace)
    lab.exec("far", "sh", "-c", "echo unsynced > /far/n", namespace=namespace)
    spec = {"source": {"selector": {"matchLabels": {"app": "db"}}}, "volumeGroupSnapshotClassName": "moorings-safe"}
    group = {"apiVersion": "groupsnapshot.storage.k8s.io/v1", "kind": "VolumeGroupSnapshot", "metadata": {"name": "all"}, "spec": spec}
    apply(lab, namespace, group)
    status = lab.wait_for("it has ended", lambda: _outcome(lab.get("volumegroupsnapshot", "all", "-n", namespace)), PATIENCE)
    assert status["readyToUse"], status
    times = list(map(float, lab.exec("writer", "cat", "/dev/shm/times", namespace=namespace).stdout.split()))
    print(f"the writer's longest pause: {max(later - earlier for earlier, later in pairwise(times)):.2f} s")
    lab.delete("pod", "writer", namespace=namespace)

    for member in lab.get("volumesnapshots", "-n", namespace)["items"]:
        source = {"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": member["metadata"]["name"]}
        apply(lab, namespace, claim(f"{member['spec']['source']['persistentVolumeClaimName']}-2", storage="safe", dataSource=source))
    apply(lab, namespace, pod("reader", volume("one-2"), volume("two-2"), volume("far-2"), **on("node-1")))
    lab.wait_ready("reader", namespace=namespace, timeout=PATIENCE)
    one, two, far = lab.exec("reader", "cat", "/one-2/n", "/two-2/n", "/far-2/n", namespace=namespace).stdout.split()
    assert int(one) - int(two) in (0, 1)
    assert int(one) < len(times), "the writer went on"
    assert far == "unsynced"
    lab.kubectl("delete", "volumegroupsnapshot", "all", "-n", namespace, timeout=PATIENCE)
    assert "moorings-group" not in lab.moorings("exec", "ceph", "--", "rados", "-p", "volumes", "ls").stdout


def _outcome(group):
    status = group.get("status") or {}
    return status if status.get("readyToUse") or status.get("error") else None


def test_volumes_are_adopted_after_their_objects_are_lost(lab, namespace):
    classes = {"plain": "local", "moved": "local", "files": "shared"}
    user = pod("user", *map(volume, classes), **on("node-1"))
    apply(lab, namespace, user, *(claim(name, storage=storage) for name, storage in classes.items()))
    lab.wait_ready("user", namespace=namespace, timeout=PATIENCE)
    lab.moorings("volume", "move", "moved", "-n", namespace, "--class", "safe", "--force", timeout=300)
    lab.wait_ready("user", namespace=namespace, timeout=PATIENCE)
    lab.exec("user", "sh", "-c", "for d in plain moved files; do echo $d > /$d/name; done", namespace=namespace)
    lab.delete("pod", "user", namespace=namespace)
    names = [each["metadata"]["name"] for each in lab.get("pv")["items"] if each["spec"]["claimRef"]["namespace"] == namespace]
    lab.kubectl("patch", "pv", *names, "-p", '{"spec": {"persistentVolumeReclaimPolicy": "Retain"}}')
    lab.kubectl("delete", "pv", *names, "--wait=false")
    lab.kubectl("delete", "pvc", "--all", "-n", namespace)
    lab.wait_for("the objects are gone", lambda: not {each["metadata"]["name"] for each in lab.get("pv")["items"]} & set(names), PATIENCE)

    answers = [scan(lab, node) for node in ("server", "node-1")]
    drivers = {(each["name"].partition(".")[0], each["shared"], each["complete"]) for answer in answers for each in answer["drivers"]}
    assert drivers == {("ceph", True, True), ("cephfs", True, True), ("image", False, True)}
    found = {each["handle"]: each for answer in answers for each in answer["volumes"] if each["namespace"] == namespace}.values()
    assert sorted((each["claim"], each["class"], each["state"]) for each in found) == [
        ("files", "shared", "current"),
        ("moved", "local", "former"),
        ("moved", "safe", "current"),
        ("plain", "local", "current"),
    ]
    assert all(each["created"] for each in found)
    apply(lab, namespace, *(each["persistentVolume"] for each in found))
    apply(lab, namespace, user, *(claim(name, storage=storage) for name, storage in classes.items()))
    lab.wait_ready("user", namespace=namespace, timeout=PATIENCE)
    assert lab.exec("user", "cat", "/plain/name", "/moved/name", "/files/name", namespace=namespace).stdout.split() == list(classes)
    lab.kubectl("patch", "pv", *names, "-p", '{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}')


def test_a_pod_whose_client_has_died_is_replaced(lab, namespace):
    write = "while sleep 1; do date > /data/now && sync /data/now || exit; done"
    container = {"name": "main", "image": "moorings.dev/busybox:1", "command": ["sh", "-c", write]}
    container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    lab.apply(stateful_set(json.dumps(container)), namespace)
    lab.wait_ready("db-0", namespace=namespace, timeout=PATIENCE)
    lab.exec("db-0", "sh", "-c", "echo kept > /data/file && sync /data/file /data", namespace=namespace)
    assert "discard" in lab.exec("db-0", "grep", " /data ", "/proc/mounts", namespace=namespace).stdout
    first = lab.get("pod", "db-0", "-n", namespace)
    node = first["spec"]["nodeName"]
    uid = lab.get("pvc", "data-db-0", "-n", namespace)["metadata"]["uid"]
    (note,) = (file for file in lab.kubeconfig.parent.glob(f"nodes/{node}/agent/ceph/*/*.json") if uid in file.read_text())
    lab.node(node, "sh", "-c", f"kill -KILL {int(note.with_suffix('.pid').read_text())}")
    lab.wait_for("it is replaced", lambda: lab.get("pod", "db-0", "-n", namespace)["metadata"]["uid"] != first["metadata"]["uid"], PATIENCE)
    lab.wait_ready("db-0", namespace=namespace, timeout=PATIENCE)
    assert lab.exec("db-0", "cat", "/data/file", namespace=namespace).stdout == "kept\n"
    assert "VolumeDied" in {event["reason"] for event in lab.get("events", "-n", namespace)["items"]}


def test_a_node_powers_off_while_a_child_of_its_fuse_server_waits_for_it(lab):
    lab.node("node-2", sys.executable, str(Path(__file__).with_name("stuck_fuse.py")), "/var/lib/kubelet/stuck")
    lab.moorings("node", "poweroff", "node-2")
    lab.moorings("up", "--no-merge", timeout=300)

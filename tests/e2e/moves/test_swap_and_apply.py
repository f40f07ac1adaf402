"""`moorings swap storage` and `moorings apply` on a lab whose pods write."""

import base64

import pytest
import yaml

from moorings_core.kernel import loop_devices

from .writers import Writers

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NODES = "lab: {nodes: [{name: server, roles: [server]}, {count: 2}]}\n"
FIRST = "storage: [{name: local, backend: hostpath, default: true}]\n" + NODES
LAST = """
network: {backend: routed}
kubelet: {containerLogMaxFiles: 7}
storage: [{name: local, backend: image, default: true, parameters: {fsType: ext4}}]
"""
EPHEMERAL = """
apiVersion: v1
kind: Pod
metadata: {name: scratch}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"], volumeMounts: [{name: tmp, mountPath: /tmp}]}]
  volumes: [{name: tmp, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}}}]
"""


def drivers(lab):
    return {each["name"].partition(".")[0] for node in lab.get("csinodes")["items"] for each in node["spec"]["drivers"]}


def state(db):
    classes = {each["metadata"]["name"]: each["provisioner"].partition(".")[0] for each in db.lab.get("storageclasses")["items"]}
    return classes, [db.backend(f"data-db-{number}") for number in range(2)]


def test_a_class_goes_from_hostpath_to_btrfs_by_the_verb_and_to_image_by_one_line_of_the_file(make_lab, tmp_path):
    lab = make_lab(FIRST)
    db = Writers(lab, "default").start(replicas=2, size="600Mi")
    lab.apply(EPHEMERAL)
    lab.wait_ready("scratch")
    before, stored = state(db), lab.get("configmap", "moorings", "-n", "kube-system")["data"]

    for words, code, said in (
        (["btrfs", "--dry-run"], 0, "the containers of db-1 will restart once"),
        (["btrfs", "-p", "poolsize=2Gi"], 2, "did you mean 'poolSize'"),
        (["btrfs"], 1, "give poolSize"),
        (["image", "-p", "capacity=100Mi"], 1, "not enough room: the volume needs 600Mi"),
    ):
        done = lab.moorings("swap", "storage", "local", *words, check=False)
        assert (done.returncode, said in done.stdout + done.stderr) == (code, True), done.stderr
        assert (state(db), lab.get("configmap", "moorings", "-n", "kube-system")["data"]) == (before, stored)
    lab.wait_for("the drivers that were tried end", lambda: drivers(lab) == {"hostpath"})

    swapped = lab.moorings("swap", "storage", "local", "btrfs", "-p", "poolSize=3Gi")
    assert "default/scratch-tmp: is ephemeral and is not moved" in swapped.stderr
    assert state(db) == ({"local": "btrfs", "local-former": "hostpath"}, ["btrfs", "btrfs"])
    assert "0 volumes to move" in lab.moorings("swap", "storage", "local", "btrfs").stdout
    lab.delete("pod", "scratch")

    file = tmp_path / "cluster.yaml"
    file.write_text(LAST.replace("routed", "routed, nodePrefix: 25") + NODES)
    refused = lab.moorings("apply", "-f", str(file), check=False)
    assert (refused.returncode, state(db)[1]) == (1, ["btrfs", "btrfs"])
    assert "network.nodePrefix 24 -> 25 refused" in " ".join(refused.stdout.split())
    assert "nodes and pods have their addresses from it" in refused.stdout
    file.write_text(LAST + NODES)
    planned = lab.moorings("apply", "-f", str(file), "--dry-run").stdout
    for words in ("network vxlan -> routed live", "storage[local] btrfs -> image move", "restart, agents"):
        assert words in " ".join(planned.split())
    assert state(db)[1] == ["btrfs", "btrfs"]

    lab.moorings("apply", "-f", str(file), timeout=200)
    assert state(db) == ({"local": "image", "local-former": "btrfs"}, ["image", "image"])
    assert db.has_every_record("db-0") and db.has_every_record("db-1")
    assert lab.moorings("apply", "-f", str(file)).stdout == "the cluster already matches the file\n"

    assert drivers(lab) == {"hostpath", "btrfs", "image"}, "old volumes keep their drivers, also over a restart"
    lab.moorings("volume", "forget", "--all", "-A")
    assert (state(db)[0], len(db.volumes())) == ({"local": "image"}, 2)
    lab.wait_for("the old drivers end", lambda: drivers(lab) == {"image"})


def test_apply_adds_and_removes_nodes_and_swaps_with_only_a_kubeconfig(make_lab, tmp_path):
    nodes = "lab: {nodes: [{name: server, roles: [server]}, {name: %s}]}\n"
    lab, file = make_lab(nodes % "one"), tmp_path / "cluster.yaml"
    file.write_text(nodes % "two")
    lab.kubectl("run", "bare", "--image=moorings.dev/busybox:1", "--", "sleep", "3600")
    lab.wait_ready("bare")
    assert "--allow-unowned-pods accepts that" in lab.moorings("apply", "-f", str(file), "--force", check=False).stderr
    lab.kubectl("delete", "pod", "bare", "--now")
    assert " create" in lab.moorings("apply", "-f", str(file)).stdout
    assert [each["metadata"]["name"] for each in lab.get("nodes")["items"]] == ["two"]

    peers = "network: {parameters: {bgp: {asn: 64512, peers: [{address: 192.0.2.9, asn: 64513, password: hunter2}]}}}\n"
    template = {"spec": yaml.safe_load(EPHEMERAL)["spec"] | {"restartPolicy": "Never"}}
    nightly = {"schedule": "0 3 * * *", "suspend": True, "jobTemplate": {"spec": {"template": template}}}
    lab.apply(yaml.safe_dump({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "nightly"}, "spec": nightly}))
    file.write_text(nodes % "two" + "storage: [{name: plain, backend: hostpath, default: false}]")
    assert "default/nightly (CronJob); no class would be the default" in lab.moorings("apply", "-f", str(file), check=False).stderr
    file.write_text(nodes % "two" + peers + "storage: [{name: plain, backend: hostpath, default: true}]")
    done = lab.moorings("apply", "-f", str(file), "--kubeconfig", str(lab.kubeconfig))
    assert "applied: network, storage[plain], storage[local]" in done.stderr
    assert [each["metadata"]["name"] for each in lab.get("storageclasses")["items"]] == ["plain"]
    assert list(lab.get("secret", "moorings", "-n", "kube-system")["data"].values()) == [base64.b64encode(b"hunter2").decode()]
    assert "hunter2" not in done.stdout + done.stderr + str(lab.get("configmap", "moorings", "-n", "kube-system"))


@pytest.fixture
def file_cloud(installed_file_disks, tmp_path, monkeypatch):
    """The cloud's disks are outside the lab, so taking the lab down does not detach them."""
    monkeypatch.setenv("PYTHONPATH", str(installed_file_disks))
    yield
    for disk in tmp_path.glob("cloud/data/*"):
        assert loop_devices.detach(loop_devices.identity(disk))


@pytest.mark.parametrize("backend", ["files", "central"])
def test_a_volume_goes_from_a_local_pool_to_attached_disks_and_on_to_another_zone(file_cloud, make_lab, tmp_path, backend):
    (tmp_path / "cloud").mkdir()
    cluster = yaml.safe_load(FIRST)
    cluster["lab"]["mounts"] = [str(tmp_path / "cloud")]
    lab = make_lab(cluster)
    for number in (1, 2):  # what a cloud's controller does
        lab.kubectl("patch", "node", f"node-{number}", "-p", f'{{"spec": {{"providerID": "files:///z{number}/node-{number}"}}}}')
    db = Writers(lab, "default").start(node="node-1", size="1Gi")
    if backend == "central":
        refused = lab.moorings("swap", "storage", "local", backend, "-p", "root=/proc/none", check=False)
        assert refused.returncode and "the server can't control the volumes" in refused.stderr
    lab.moorings("swap", "storage", "local", backend, "-p", f"root={tmp_path / 'cloud'}", "--keep", "0s")
    assert (db.backend(), db.has_every_record()) == (backend, True)
    db.moorings("move", "data-db-0", "--zone", "z2")
    assert (db.get("pod", "db-0")["spec"]["nodeName"], db.has_every_record()) == ("node-2", True)
    lab.wait_for("the old disk is detached", lambda: [a["spec"]["nodeName"] for a in lab.get("volumeattachments")["items"]] == ["node-2"])
    db.moorings("forget", "data-db-0")
    assert len(list((tmp_path / "cloud" / "data").iterdir())) == 1

"""`moorings volume`: claims get other volumes under pods that write."""

import json
import os
import pty
import subprocess

import pytest

from moorings_labs.pytest_plugin import MOORINGS
from moorings_testing import volume
from tests.e2e.lab.test_storage import claim, pod
from tests.support.loop_filesystems import loop_device
from tests.unit.volumes.move_scenes import on_node

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
BUDGET = """
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db}
spec: {minAvailable: 2, selector: {matchLabels: {app: db}}}
"""
SNAPSHOTS = """
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: subvolumes}
driver: btrfs.csi.moorings.dev
deletionPolicy: Delete
"""
REFUSING = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: refusing}
provisioner: image.csi.moorings.dev
parameters: {fsType: ntfs}
volumeBindingMode: WaitForFirstConsumer
"""


def rows(db):
    return json.loads(db.moorings("moves", "-o", "json").stdout)


def test_a_claim_moves_returns_and_forgets_and_only_its_volume_name_changes(db):
    db.start()
    before, old, first = db.get("pvc", "data-db-0"), db.volume()["metadata"]["name"], db.get("pod", "db-0")
    planned = db.moorings("move", "data-db-0", "--class", "subvolumes", "--dry-run").stdout
    assert "the containers of db-0 will restart once" in planned
    assert rows(db) == {"moves": [], "formerVolumes": []}

    db.moorings("move", "data-db-0", "--class", "subvolumes")

    after, second = db.get("pvc", "data-db-0"), db.get("pod", "db-0")
    assert (db.backend(), db.has_every_record()) == ("btrfs", True)
    assert after["spec"] == before["spec"] | {"volumeName": db.volume()["metadata"]["name"]}
    assert [after["metadata"][field] for field in ("uid", "labels")] == [before["metadata"][field] for field in ("uid", "labels")]
    assert (second["metadata"]["uid"], second["status"]["podIP"]) == (first["metadata"]["uid"], first["status"]["podIP"])
    assert second["status"]["containerStatuses"][0]["restartCount"] == 1
    assert db.lab.kubectl("diff", "-n", db.namespace, "-f", "-", stdin=db.manifest).stdout == ""
    assert [each["former volume"] for each in rows(db)["formerVolumes"]] == [old]
    assert old not in db.lab.node(second["spec"]["nodeName"], "cat", "/proc/mounts")
    assert db.volume()["spec"]["persistentVolumeReclaimPolicy"] == "Delete"

    db.moorings("back", "data-db-0")
    assert (db.volume()["metadata"]["name"], db.has_every_record()) == (old, True)
    db.lab.moorings("volume", "forget", "--all", "-n", "default")
    assert "you lose: the former volume" in db.moorings("forget", "--all", "--dry-run").stdout
    assert "is deleted" in db.moorings("forget", "data-db-0").stdout
    assert db.volumes() == {old}
    db.lab.wait_for("nothing of the moves is left", db.is_tidy)


def test_a_grown_claim_shrinks_and_its_template_follows_without_another_restart(db):
    db.start("subvolumes", size="64Mi")
    db.lab.kubectl("patch", "pvc/data-db-0", "-n", db.namespace, "-p", '{"spec": {"resources": {"requests": {"storage": "96Mi"}}}}')
    db.lab.wait_for("the claim grows", lambda: db.get("pvc", "data-db-0")["status"]["capacity"]["storage"] == "96Mi")
    first = db.get("pod", "db-0")["metadata"]["uid"]

    moved = db.moorings("move", "data-db-0", "--class", "local", "--size", "24Mi", "--update-template")

    assert "gets `storageClassName: local` and `storage: 24Mi`" in moved.stderr
    assert db.has_every_record()
    db.lab.kubectl("scale", "statefulset/db", "-n", db.namespace, "--replicas=2")
    db.goes_on("db-1")
    for name in ("data-db-0", "data-db-1"):
        assert (db.backend(name), db.volume(name)["spec"]["capacity"]["storage"]) == ("image", "24Mi")
        assert db.get("pvc", name)["spec"]["resources"]["requests"]["storage"] == "24Mi"
    second = db.get("pod", "db-0")
    assert (second["metadata"]["uid"], second["status"]["containerStatuses"][0]["restartCount"]) == (first, 1)


def test_a_class_is_left_for_another_with_one_pause(db):
    db.start(wal=True)
    swap = ("swap", "storage", "local", "--to-class", "subvolumes")
    assert "the next replica of StatefulSet db still gets a volume of class local" in db.lab.moorings(*swap).stdout
    assert (db.backend(), db.backend("wal-db-0"), db.has_every_record(file="/wal/log")) == ("btrfs", "btrfs", True)
    assert db.get("pod", "db-0")["status"]["containerStatuses"][0]["restartCount"] == 1
    assert "0 volumes" in db.lab.moorings(*swap).stdout


def test_a_return_that_discards_gives_the_data_as_it_was_and_a_kept_volume_goes_in_time(db):
    db.lab.apply(claim("data") + pod("app", "data"), db.namespace)
    db.lab.wait_ready("app", namespace=db.namespace)
    db.lab.exec("app", "sh", "-c", "echo old > /data/file", namespace=db.namespace)
    db.moorings("move", "data", "--class", "everywhere", "--force", "--read-all")
    db.lab.exec("app", "sh", "-c", "echo new >> /data/file", namespace=db.namespace)
    db.moorings("back", "data", "--discard", "--force", "--keep", "0s")
    assert db.lab.exec("app", "cat", "/data/file", namespace=db.namespace).stdout == "old\n"
    db.lab.wait_for("the other volume is deleted", lambda: len(db.volumes()) == 1)


def test_a_return_that_does_not_fit_leaves_the_old_volume_for_one_that_discards(db):
    db.lab.apply(claim("data", "16Mi") + pod("app", "data"), db.namespace)
    db.lab.wait_ready("app", namespace=db.namespace)
    db.lab.exec("app", "sh", "-c", "echo old > /data/file", namespace=db.namespace)
    db.moorings("move", "data", "--size", "64Mi", "--force")
    db.lab.exec("app", "dd", "if=/dev/urandom", "of=/data/file", "bs=1M", "count=30", namespace=db.namespace)
    assert "delete data first" in db.moorings("back", "data", "--force", check=False).stderr
    db.moorings("back", "data", "--discard", "--force")
    assert db.lab.exec("app", "cat", "/data/file", namespace=db.namespace).stdout == "old\n"


def test_a_block_device_gets_another_sector_size_only_on_request(db, tmp_path):
    with loop_device(tmp_path / "disk.img", 32) as device:
        subprocess.run(["losetup", "--sector-size", "512", device], check=True)
        disk = volume("disk", size="32Mi", storage_class="disk", csi=None, local={"path": device}, volumeMode="Block", **on_node("node-1"))
        db.lab.apply(json.dumps(disk))
        db.start("disk", block=True)
        refused = db.moorings("move", "data-db-0", "--class", "local", "--node", "node-2", check=False)
        assert (refused.returncode, "sectors of 512 bytes and the new one of 4096" in refused.stderr) == (1, True), refused.stderr
        assert db.get("pod", "db-0")["status"]["containerStatuses"][0]["restartCount"] == 0
        db.moorings("move", "data-db-0", "--class", "local", "--allow-sector-size-change")
        db.goes_on()
        db.lab.delete("pv", "disk")
    db.lab.kubectl("patch", "pv", *db.volumes(), "-p", '{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}')


def test_another_zone_size_and_access_mode_replace_the_pod_beside_its_new_volume(db):
    db.start(node="node-1")
    assert db.get("pod", "db-0")["spec"]["nodeName"] == "node-1"
    said = db.moorings("move", "data-db-0", "--zone", "b", "--size", "64Mi", "--access-mode", "ReadWriteOncePod").stderr
    assert "db-0 will be replaced" in said
    assert (db.get("pod", "db-0")["spec"]["nodeName"], db.has_every_record()) == ("node-2", True)
    moved = db.get("pvc", "data-db-0")
    assert (moved["status"]["capacity"], moved["status"]["accessModes"]) == ({"storage": "64Mi"}, ["ReadWriteOncePod"])
    assert moved["spec"]["resources"]["requests"] == {"storage": "32Mi"}

    db.moorings("move", "data-db-0", "--class", "subvolumes")
    assert (db.backend(), db.has_every_record()) == ("btrfs", True)


def test_a_block_device_moves_on_its_node_and_to_another(db):
    db.start(block=True, node="node-1")
    for words in (["--class", "subvolumes"], ["--class", "local", "--node", "node-2", "--trust-tracking"]):
        before = db.volume()["metadata"]["name"]
        db.moorings("move", "data-db-0", *words)
        db.goes_on()
        assert db.volume()["metadata"]["name"] != before


def test_the_first_round_reads_a_snapshot_where_the_driver_has_a_class_for_them(db):
    db.lab.apply(SNAPSHOTS)
    db.start("subvolumes")
    db.moorings("move", "data-db-0", "--class", "local")
    db.lab.kubectl("delete", "volumesnapshotclass", "subvolumes")
    assert db.get("volumemoves")["items"][0]["status"]["snapshot"]["volume"].startswith("pvc-")
    assert (db.backend(), db.has_every_record()) == ("image", True)
    db.lab.wait_for("snapshot and its volume are deleted", lambda: db.is_tidy() and len(db.volumes()) == 2)
    db.lab.wait_for("its content is deleted", lambda: not db.lab.get("volumesnapshotcontents")["items"])


def test_pods_of_a_statefulset_are_held_one_at_a_time_and_only_when_their_budget_allows(db):
    db.start("everywhere", replicas=2, ending=300_000)
    db.lab.apply(BUDGET, db.namespace)
    for number in range(2):
        db.moorings("move", f"data-db-{number}", "--class", "local", "--allow-local-volumes", "--no-wait")
    waits = ["waits for PodDisruptionBudget db", "waits for the move of data-db-0"]
    db.lab.wait_for("both wait", lambda: [each["message"].partition(":")[0] for each in rows(db)["moves"]] == waits)
    assert {each["status"]["containerStatuses"][0]["restartCount"] for each in db.get("pods", "-l", "app=db")["items"]} == {0}

    words = ["get", "statefulset", "db", "-n", db.namespace, "--watch", "-o", 'jsonpath={.status.readyReplicas}{"\\n"}']
    with subprocess.Popen([*db.lab.kubectl_command(), *words], stdout=subprocess.PIPE, text=True) as watch:
        assert watch.stdout.readline() == "2\n"
        db.lab.kubectl("patch", "pdb", "db", "-n", db.namespace, "--type=merge", "-p", '{"spec": {"minAvailable": 1}}')
        db.lab.wait_for("both have moved", lambda: {each["phase"] for each in rows(db)["moves"]} == {"Completed"}, timeout=90)
        watch.terminate()
        assert set(watch.stdout.read().splitlines()) == {"1", "2"}
    assert [(db.backend(f"data-db-{number}"), db.has_every_record(f"db-{number}")) for number in range(2)] == [("image", True)] * 2
    db.lab.wait_for("the budget is whole again", lambda: db.get("pdb", "db")["status"]["disruptionsAllowed"] == 1)


def test_a_move_that_waits_shows_a_bar_on_a_terminal_and_is_undone_when_cancelled(db):
    db.start()
    db.lab.apply(BUDGET, db.namespace)
    old, (terminal, inner) = db.volumes(), pty.openpty()
    words = ["volume", "move", "data-db-0", "--class", "subvolumes", "-n", db.namespace, "--name", db.lab.name]
    with subprocess.Popen([*MOORINGS, *words], stderr=inner) as moving:
        shown = b""
        while b"[####################] 100%" not in shown:
            shown += os.read(terminal, 4096)
        assert "being moved already" in db.moorings("move", "data-db-0", check=False).stderr
        db.moorings("cancel", "data-db-0")
        while b"keeps its old volume" not in shown:
            shown += os.read(terminal, 4096)
    os.close(terminal), os.close(inner)
    assert (moving.returncode, db.backend(), db.has_every_record()) == (1, "image", True)
    db.lab.wait_for("the new volume is deleted", lambda: db.volumes() == old and db.is_tidy())


def test_what_can_not_succeed_is_said_with_what_helps_and_the_pod_is_never_stopped(db):
    db.lab.apply(REFUSING + "---" + claim("data", "16Mi", "storageClassName: everywhere") + pod("app", "data"), db.namespace)
    db.lab.wait_ready("app", namespace=db.namespace)
    db.lab.exec("app", "dd", "if=/dev/urandom", "of=/data/more", "bs=1M", "count=40", namespace=db.namespace)
    old = db.volumes()
    for words, said in (
        (["--class", "local"], "pod app has no owner: --allow-unowned-pods restarts"),
        (["--force", "--class", "subvolumes", "--size", "1Ti"], "not enough room: the volume needs 1Ti"),
        (["--force", "--size", "1Mi"], "its data does not fit"),
        (["--force", "--class", "nope"], "choose one of everywhere, local"),
        (["--force", "--class", "refusing", "--allow-local-volumes"], "ntfs"),
        (["--force", "--class", "local"], "--allow-local-volumes accepts that"),
        (["--force", "--class", "local", "--allow-local-volumes"], f"moorings: claim {db.namespace}/data: its data does not fit"),
    ):
        refused = db.moorings("move", "data", *words, check=False)
        assert (refused.returncode, said in refused.stderr) == (1, True), refused.stderr
    db.lab.delete("storageclass", "refusing")
    assert db.get("pod", "app")["status"]["containerStatuses"][0]["restartCount"] == 0
    db.lab.wait_for("nothing of them is left", lambda: db.volumes() == old and db.is_tidy())

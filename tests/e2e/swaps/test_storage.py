"""Storage swaps under writers: kills in each phase, rollbacks, failed moves, and the parameters of running drivers."""

import asyncio
import itertools
import os
import signal
import sys

import pytest

from moorings_core.base.component_helpers.storage_class import MADE_WITH
from moorings_core.client.admin_client import connected
from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.ports.cluster import StorageConfig
from moorings_core.swaps.requests import SwapRefused, create_swap, run_swap, watch_swap
from moorings_core.swaps.run import NO_READY_NODE
from moorings_core.swaps.storage.drift import differences
from moorings_labs import pytest_plugin
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places
from tests.e2e.lab.test_faults_server import server_process, wait_server
from tests.e2e.moves.writers import Writers
from tests.gates.rotation import every_nth, offset

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
CLUSTER = "storage: [{name: first, backend: hostpath}]\nlab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}\n"
PHASES = ("Checking", "Preparing", "Switching", "Verifying", "Retiring")
KILLS = every_nth(list(itertools.product(("server", "agent"), PHASES)), int(os.environ.get("MOORINGS_EVERY_CRASH", "3")), offset())
BUDGET = """
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: strict}
spec: {minAvailable: 1, selector: {matchLabels: {statefulset.kubernetes.io/pod-name: %s}}}
"""
SNAPSHOT = """
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: nightly}
driver: btrfs.csi.moorings.dev
deletionPolicy: Delete
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: monday}
spec: {volumeSnapshotClassName: nightly, source: {persistentVolumeClaimName: data-db-0}}
"""
RESTORED = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: NAME}
spec:
  storageClassName: NAME
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 32Mi}}
  dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: monday}
---
apiVersion: v1
kind: Pod
metadata: {name: NAME}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: NAME}}]
"""


@pytest.fixture(scope="module")
def storage_lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        swap(lab, name="first", options={"remove": True})
        yield lab


@pytest.fixture
def db(storage_lab):
    """Writers for the class `local`, which the test adds. Nothing is left of it, and no restart has brought the class `first` back."""
    lab = storage_lab
    writers = Writers(lab, f"n{next(pytest_plugin.counter)}")
    lab.create_namespace(writers.namespace)
    yield writers
    print(lab.kubectl("get", "backendswaps,volumemoves,pvc,pv", "-A", "-o", "wide").stdout)
    lab.kubectl("delete", f"namespace/{writers.namespace}", "--timeout=90s")
    lab.kubectl("delete", "backendswaps", "--all")
    lab.moorings("volume", "forget", "--all", "-A")
    lab.wait_for("all volumes are deleted", lambda: not lab.get("pv")["items"], timeout=90)
    swap(lab, options={"remove": True})
    assert not lab.get("storageclasses")["items"]
    lab.wait_for("the drivers end", lambda: not drivers(lab), timeout=60)


def call(lab, work):
    return asyncio.run(connected(lab.kubeconfig, work))


def swap(lab, **spec):
    return call(lab, lambda client: run_swap(client, {"port": "storage", "name": "local", **spec}))


def command(lab, *words, check=True):
    return lab.moorings("swap", "storage", "local", *words, check=check, timeout=200)


def drivers(lab):
    return {driver["name"].partition(".")[0] for driver in lab.get("csinode", "node-1")["spec"].get("drivers") or ()}


def classes(lab):
    return {item["metadata"]["name"]: item["provisioner"].partition(".")[0] for item in lab.get("storageclasses")["items"]}


def latest(lab):
    return max(lab.get("backendswaps")["items"], key=lambda item: item["status"]["position"])


def ended(lab):
    lab.wait_for("the swap ends", lambda: "completionTime" in latest(lab)["status"], timeout=200)
    return latest(lab)["status"]


def pid_of(lab, victim):
    return server_process(lab) if victim == "server" else places.agent_pid(lab, "node-1")


def swap_until_blocked(db, pod, *words):
    db.lab.apply(BUDGET % pod, db.namespace)
    assert "waits for PodDisruptionBudget strict" in command(db.lab, *words, "--no-wait").stderr
    db.lab.wait_for("the budget blocks", lambda: "PodDisruptionBudget" in latest(db.lab)["status"]["waitingFor"], timeout=120)


@pytest.mark.parametrize(("victim", "phase"), KILLS)
def test_a_swap_completes_and_loses_no_write_whatever_is_killed(db, victim, phase):
    lab = db.lab
    swap(lab, backend="hostpath")
    db.start()
    pid = pid_of(lab, victim)

    async def kill_in_phase(client):
        created = await create_swap(client, {"port": "storage", "name": "local", "backend": "image"})
        async for event in client.watch(BACKEND_SWAPS, since=created["metadata"]["resourceVersion"]):
            if event.object.get("status", {}).get("phase") == phase:
                return os.kill(pid, signal.SIGKILL)

    call(lab, kill_in_phase)
    wait_server(lab)
    if (victim, phase, ended(lab).get("message")) == ("agent", "Checking", NO_READY_NODE):  # the restart outlasted the only node's lease
        assert (classes(lab), db.has_every_record()) == ({"local": "hostpath"}, True)
        return
    assert ended(lab)["phase"] == "Completed"
    assert (db.backend(), db.has_every_record()) == ("image", True)
    assert classes(lab) == {"local": "image", "local-former": "hostpath"}
    assert len(db.get("volumemoves")["items"]) == 1


@pytest.mark.parametrize("victim", ["server", "agent"])
def test_a_deleted_swap_returns_the_moved_volumes_in_spite_of_a_kill(db, victim):
    lab = db.lab
    swap(lab, backend="hostpath")
    db.start(replicas=2)
    before = [claim["spec"]["volumeName"] for claim in db.get("pvc")["items"]]
    swap_until_blocked(db, "db-1", "image")
    assert db.backend() == "image"
    running = latest(lab)
    name = running["metadata"]["name"]
    pid = pid_of(lab, victim)
    lab.kubectl("delete", "backendswap", name, "--wait=false")
    call(lab, lambda client: watch_swap(client, running, until=lambda status: status["phase"] == "RollingBack"))
    os.kill(pid, signal.SIGKILL)
    wait_server(lab)
    lab.wait_for("the swap is gone", lambda: latest(lab)["metadata"]["name"] != name, timeout=200)
    assert [db.volume(f"data-db-{number}")["metadata"]["name"] for number in range(2)] == before
    assert classes(lab) == {"local": "hostpath"}
    assert db.has_every_record("db-0") and db.has_every_record("db-1")


def test_a_swap_is_rolled_back_if_its_trial_volume_or_its_only_move_fails(db):
    lab = db.lab
    swap(lab, backend="hostpath")
    db.start()
    original = lab.get("storageclass", "local")
    refused = command(lab, "image", "-p", "class={fsType: zfs}", "-p", "storageCapacity=false", check=False)
    assert (refused.returncode, "has refused a trial volume on node-1" in refused.stderr) == (1, True), refused.stderr
    assert lab.get("storageclasses")["items"] == [original]
    swap_until_blocked(db, "db-0", "image")
    db.moorings("cancel", "data-db-0")
    assert (ended(lab)["phase"], classes(lab), len(db.volumes())) == ("RolledBack", {"local": "hostpath"}, 1)
    lab.wait_for("the new driver ends", lambda: drivers(lab) == {"hostpath"})
    assert db.has_every_record()


def test_a_volume_that_did_not_move_is_remembered_and_one_that_was_returned_stays(db):
    lab = db.lab
    swap(lab, backend="image")
    db.start(replicas=2)
    assert db.volume()["metadata"]["annotations"][MADE_WITH] == "{}"
    lab.kubectl("annotate", "pv", "--all", f"{MADE_WITH}-")  # as earlier releases made them
    swap_until_blocked(db, "db-1", "image", "-p", "thin=true")
    db.moorings("cancel", "data-db-1")
    status = ended(lab)
    assert (status["phase"], "data-db-1 keeps its old volume" in status["message"]) == ("Failed", True)

    def drift():
        return call(lab, lambda client: differences(client, StorageConfig("local", "image", parameters={"thin": True})))

    assert drift() == [f"the volume of {db.namespace}/data-db-1 was created by image.csi.moorings.dev with {{}}"]
    lab.delete("pdb", "strict", namespace=db.namespace)
    assert "1 volume to move" in command(lab, "image").stdout
    db.moorings("back", "data-db-0")
    assert "FailedBinding" not in [event["reason"] for event in db.get("events")["items"]]
    assert drift() == []
    assert "moves" not in swap(lab, settings={"default": True})["state"]
    assert db.has_every_record("db-0") and db.has_every_record("db-1")


@pytest.mark.parametrize(("backend", "fs_type"), [("btrfs", "btrfs"), ("image", "xfs")])
def test_a_pool_grows_and_its_driver_changes_without_a_restart_of_the_writer(db, backend, fs_type):
    lab = db.lab
    swap(lab, backend=backend, parameters={"poolSize": "1Gi", "poolFsType": fs_type, "root": f"pool-{fs_type}"})
    db.start(size="600Mi")
    for parameter, message in (("poolSize=512Mi", "below the 600Mi"), ("capacity=100Mi", "below the 600Mi"), ("poolSize-", "be removed")):
        refused = command(lab, backend, "-p", parameter, check=False)
        assert (refused.returncode, message in refused.stderr) == (1, True), refused.stderr

    swap(lab, parameters={"attach": True})
    lab.wait_for("the volume in use is attached", lambda: lab.get("volumeattachments")["items"])
    command(lab, backend, "-p", "poolSize=2Gi", "-p", "attachLimit=7")
    assert lab.get("csinode", "node-1")["spec"]["drivers"][0]["allocatable"] == {"count": 7}
    lab.kubectl("scale", "statefulset", "db", "--replicas=2", "-n", db.namespace)
    db.goes_on("db-1")
    assert len(lab.get("volumeattachments")["items"]) == 2

    def capacities():
        return [item["capacity"] for item in lab.get("csistoragecapacities", "-A")["items"]]

    command(lab, backend, "-p", "poolSize=1300Mi", "-p", "attach-")
    lab.wait_for("the smaller pool shows", lambda: capacities() == ["100Mi"])
    command(lab, backend, "-p", "storageCapacity=false")
    lab.wait_for("the capacities go", lambda: not capacities())
    assert lab.get("csidriver", f"{backend}.csi.moorings.dev")["spec"]["attachRequired"] is False
    assert db.has_every_record("db-0") and db.has_every_record("db-1")
    assert [pod["status"]["containerStatuses"][0]["restartCount"] for pod in db.get("pods")["items"]] == [0, 0]


def external(pool):
    options = ["--pool", pool, "--endpoint", "unix://{socket}", "--root", "{root}", "--node-id", "{node}"]
    return {"driver": f"{pool}.csi.moorings.dev", "command": [sys.executable, "-m", "moorings_core.cli", "csi", *options]}


def test_volumes_move_between_two_drivers_of_the_backend_external(db):
    swap(db.lab, backend="external", parameters=external("hostpath"))
    db.start()
    swap(db.lab, parameters=external("image"))
    assert (db.backend(), db.has_every_record(), drivers(db.lab)) == ("image", True, {"hostpath", "image"})


def restarts(db):
    return db.get("pod", "db-0")["status"]["containerStatuses"][0]["restartCount"]


@pytest.mark.parametrize(("victim", "phase", "pauses"), [("server", "Holding", 1), ("agent", "Copying", 1), ("agent", "Holding", 2)])
def test_a_pod_is_paused_for_its_two_claims_together_in_spite_of_a_kill(db, victim, phase, pauses):
    """A pod whose agent dies during the pause does not wait for the new copiers: it starts on its old volumes."""
    lab = db.lab
    swap(lab, backend="hostpath")
    db.start(wal=True)
    pid = pid_of(lab, victim)
    swap_until_blocked(db, "db-0", "image")
    if phase == "Holding":
        db.stay.touch()
        lab.delete("pdb", "strict", namespace=db.namespace)
        lab.wait_for("the pause", lambda: "Holding" in [move["status"]["phase"] for move in db.get("volumemoves")["items"]])
        os.kill(pid, signal.SIGKILL)
        db.stay.unlink()
        wait_server(lab)
    else:
        os.kill(pid, signal.SIGKILL)
        lab.delete("pdb", "strict", namespace=db.namespace)
    assert ended(lab)["phase"] == "Completed"
    assert (db.backend(), db.backend("wal-db-0")) == ("image", "image")
    assert 1 <= restarts(db) <= pauses
    assert db.has_every_record() and db.has_every_record(file="/wal/log")


def test_each_kind_of_volume_is_tried_before_the_class_changes(db):
    lab = db.lab
    swap(lab, backend="image")
    db.start(block=True, wal=True, size="64Mi")
    with pytest.raises(SwapRefused, match=r"has refused a trial volume on node-1 \(Block"):
        swap(lab, backend="external", parameters=external("hostpath"))
    assert (classes(lab), restarts(db), len(db.get("pvc")["items"])) == ({"local": "image"}, 0, 2)


def test_a_snapshot_is_restored_after_two_swaps_and_a_moved_claim_grows(db):
    lab = db.lab
    swap(lab, backend="btrfs", parameters={"poolSize": "1Gi"})
    db.start()
    last = db.acknowledged()[-1]
    lab.apply(SNAPSHOT, db.namespace)
    lab.wait_for("the snapshot", lambda: db.get("volumesnapshot", "monday").get("status", {}).get("readyToUse"))
    for backend in ("hostpath", "image"):
        assert "not enough room" not in command(lab, backend, "-p", "allowVolumeExpansion=false").stderr
    assert "you forget it" in db.moorings("moves").stdout
    db.moorings("forget", "data-db-0")
    assert classes(lab) == {"local": "image", "local-former": "btrfs"}

    for name in ("local", "local-former"):
        lab.apply(RESTORED.replace("NAME", name), db.namespace)
    lab.wait_for("the advice", lambda: "again with storageClassName local-former" in str(db.get("events")))
    lab.wait_ready("local-former", namespace=db.namespace)
    records = lab.exec("local-former", "cat", "/data/db/log", namespace=db.namespace).stdout.split()
    assert records[:last] == [str(number) for number in range(1, last + 1)]

    grow = ("patch", "pvc", "data-db-0", "-n", db.namespace, "-p", '{"spec": {"resources": {"requests": {"storage": "96Mi"}}}}')
    assert "must support resize" in lab.kubectl(*grow, check=False).stderr
    moved = db.moorings("move", "data-db-0", "--class", "local-former")
    assert "the next replica of StatefulSet db still gets a volume of class local:" in moved.stderr
    lab.kubectl(*grow)
    lab.wait_for("the claim grows", lambda: db.get("pvc", "data-db-0")["status"]["capacity"]["storage"] == "96Mi")
    assert (
        lab.exec("db-0", "dd", "if=/dev/urandom", "of=/data/big", "bs=1M", "count=48", "conv=fsync", namespace=db.namespace).returncode == 0
    )
    assert db.has_every_record()
    lab.delete("volumesnapshotclass", "nightly")

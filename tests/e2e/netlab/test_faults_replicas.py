"""Faults reach a share of a workload's pods, one container, one volume, one file or one clock, and nothing beside."""

import shutil
import time
from itertools import combinations

import pytest

from moorings_labs import endpoints
from moorings_labs.cluster import CommandFailed, run
from moorings_labs.host import cgroups
from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab
from moorings_labs.temporary import MOORINGS

from .fault_probes import is_cut, reaches

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(400)]
CLUSTER = """
storage: [{name: local, backend: image, default: true}, {name: plain, backend: hostpath}]
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2, disk: 2Gi}]}
"""
OBJECTS = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [sleep, 1d]
        volumeMounts: [{name: data, mountPath: /data}, {name: log, mountPath: /log}, {name: plain, mountPath: /plain}]
      - {name: side, image: "moorings.dev/busybox:1", command: [sleep, 1d], resources: {limits: {cpu: 500m}}}
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}}
  - {metadata: {name: log}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}}
  - {metadata: {name: plain}, spec: {storageClassName: plain, accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec: {terminationGracePeriodSeconds: 0, containers: [{name: main, image: "moorings.dev/busybox:1"}]}
"""
PODS = ("client", "db-0", "db-1", "db-2")
DAY = 86400


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as cluster:
        cluster.wait_for("a service account", lambda: cluster.get("serviceaccount", "default"))
        cluster.apply(OBJECTS)
        cluster.wait_ready("sts/db", "client", timeout=120)
        yield cluster


def shell(lab, pod, script, container="main"):
    return lab.exec(pod, "sh", "-c", script, container=container, check=False, timeout=60)


def writes(lab, pod, volume):
    return shell(lab, pod, f"dd if=/dev/zero of={volume}/$RANDOM bs=64k count=1 conv=fsync")


def restarts(lab, pod):
    return {each["name"]: each["restartCount"] for each in lab.get("pod", pod)["status"]["containerStatuses"]}


@pytest.mark.parametrize(
    ("options", "cut"),
    [
        ({"replica": 1}, "c1 01 12"),
        ({"replica": "db-1", "share": "one"}, "01 12"),
        ({"replica": 2, "share": "majority"}, "01 12"),
        ({"share": "majority", "clients": "others"}, "c0 c1 02 12"),
        ({"share": "one", "clients": "chosen"}, "c1 c2 01 02"),
        ({"share": "bridge", "replica": 1}, "02"),
        ({"share": "all"}, "01 02 12"),
        ({"share": "majority", "peer": "pod/client"}, "c0 c1"),
    ],
    ids=str,
)
def test_a_partition_separates_its_sides_and_no_others(lab, options, cut):
    with lab.fault("partition", "sts/db", **options):
        for first, second in combinations(PODS, 2):
            look = is_cut if first.replace("client", "c")[-1] + second[-1] in cut.split() else reaches
            assert look(lab, first, second) and look(lab, second, first), (first, second)
    assert reaches(lab, "db-0", "db-2")


def test_a_side_keeps_the_successor_of_its_pod_and_takes_no_other(lab):
    with lab.fault("partition", "sts/db", share="one") as fault:
        lab.delete("pod", "db-0")
        lab.wait_ready("sts/db")
        lab.wait_for("the old sandbox is gone", lambda: len(endpoints.pods(find_lab(lab.name), name="db-0")) == 1)
        lab.wait_for("the successor is cut off", lambda: is_cut(lab, "db-0", "db-1"))
        assert reaches(lab, "db-1", "db-2") and reaches(lab, "client", "db-0")
    assert {pod.name for pod in fault.record.pods} == {"default/db-0"}


def test_a_replica_that_was_down_has_kept_its_number_and_joins_the_rest(lab):
    node = lab.get("pod", "db-0")["spec"]["nodeName"]
    lab.kubectl("cordon", node)
    lab.delete("pod", "db-0")
    lab.wait_for("its sandbox is gone", lambda: not endpoints.pods(find_lab(lab.name), name="db-0"))
    with pytest.raises(CommandFailed, match="--replica db-0: no such pod"):
        lab.fault("kill", "sts/db", replica=0)
    with lab.fault("partition", "sts/db", replica=1, share="one"):
        lab.kubectl("uncordon", node)
        lab.wait_ready("sts/db")
        lab.wait_for("it is cut off from db-1", lambda: is_cut(lab, "db-0", "db-1"))
        assert reaches(lab, "db-0", "db-2")


def test_one_container_is_frozen_and_killed(lab):
    with lab.fault("freeze", "sts/db", replica=1, container="side") as fault:
        assert shell(lab, "db-1", "true")
        lab.fault("freeze", "node-1", program="agent").heal()
        assert [cgroups.is_frozen(find_lab(lab.name).layout.cgroup, group) for group in fault.record.notes] == [True]
    assert shell(lab, "db-1", "true", "side")
    before = {pod: restarts(lab, pod) for pod in PODS[1:]}
    assert lab.fault("kill", "sts/db", replica=1, share="others", container="side").hits == 2
    for pod in ("db-0", "db-2"):
        lab.wait_for("a restart", lambda pod=pod: restarts(lab, pod) == before[pod] | {"side": before[pod]["side"] + 1})
    assert restarts(lab, "db-1") == before["db-1"]
    lab.wait_ready("sts/db")


def test_a_pods_clock_jumps_and_drifts_without_a_restart(lab, tmp_path):
    source = tmp_path / "main.go"
    source.write_text('package main\nimport ("fmt"; "time")\nfunc main() { for { fmt.Println(time.Now().Unix()); time.Sleep(1e8) } }')
    run(["env", "CGO_ENABLED=0", shutil.which("go"), "build", "-o", str(tmp_path / "clock"), str(source)], timeout=300)
    run([*MOORINGS, "image", "build", "clock:lab", str(tmp_path / "clock"), "--to", str(tmp_path / "clock.tar")])
    lab.load_image(tmp_path / "clock.tar")
    for name in ("one", "two"):
        lab.kubectl("run", name, "--image=clock:lab", "--labels=app=clock", "--command", "--", "clock")
    lab.wait_ready("one", "two")

    def days(pod):
        return round((int(lab.kubectl("logs", pod, "--tail=1").stdout or 0) - time.time()) / DAY)

    with lab.fault("clock", "app=clock", replica="one", seconds=-3 * DAY) as fault:
        lab.wait_for("the jump", lambda: days("one") == -3)
        assert days("two") == 0
        with lab.fault("clock", "pod/one", seconds=0, drift=1000):
            lab.wait_for("the drift", lambda: 30 < int(lab.kubectl("logs", "one", "--tail=1").stdout) - time.time() < DAY)
        lab.wait_for("the earlier fault", lambda: days("one") == -3)
    lab.wait_for("the machine's time", lambda: days("one") == 0)
    assert (fault.hits, restarts(lab, "one")) == (1, {"one": 0})
    with lab.fault("clock", "pod/two", seconds=DAY):
        lab.fault("kill", "pod/two")
        lab.wait_for("the new container has the clock", lambda: restarts(lab, "two") == {"two": 1} and days("two") == 1)
    lab.kubectl("delete", "pod", "one", "two", "--grace-period=1")


def test_a_starved_container_gets_its_own_quota_back(lab):
    def quota():
        return shell(lab, "db-0", "cat /sys/fs/cgroup/cpu/cpu.cfs_quota_us /sys/fs/cgroup/cpu.max", "side").stdout.split()[0]

    with lab.fault("cpu", "pod/db-0", container="side", percent=10) as fault:
        assert quota() == "10000"
        shell(lab, "db-0", "timeout 1 yes > /dev/null", "side")
        assert fault.hits > 3
    assert quota() == "50000"


def test_one_volume_is_full(lab):
    with lab.fault("disk-full", "sts/db", replica=0, volume="/data/"):
        assert "No space left" in writes(lab, "db-0", "/data").stderr
        assert writes(lab, "db-0", "/log") and writes(lab, "db-1", "/data") and writes(lab, "db-2", "/data")
    assert writes(lab, "db-0", "/data")


def test_one_volume_is_slow(lab):
    def seconds(volume):
        start = time.monotonic()
        assert shell(
            lab, "db-0", f"for n in 1 2 3 4 5 6 7 8 9 10 11 12; do dd if=/dev/zero of={volume}/s bs=4k count=1 conv=fsync,notrunc; done"
        )
        return time.monotonic() - start

    with lab.fault("slow-disk", "pod/db-0", volume="/data", milliseconds=500):
        slow = seconds("/data")
        assert slow > max(4, 2 * seconds("/log"))
    assert seconds("/data") < slow / 2


def test_one_volume_fails_and_comes_back_with_its_synced_data(lab):
    assert shell(lab, "db-0", "echo kept > /data/file; sync /data/file /data; echo unsynced > /log/file")
    with lab.fault("io-error", "pod/db-0", volume="/data"):
        assert "Input/output error" in writes(lab, "db-0", "/data").stderr
        assert writes(lab, "db-0", "/log") and writes(lab, "db-1", "/data") and writes(lab, "db-2", "/data")
    lab.wait_for("the volume", lambda: writes(lab, "db-0", "/data"), 120)
    assert shell(lab, "db-0", "cat /data/file /log/file").stdout == "kept\nunsynced\n"
    lab.wait_for("all pods", lambda: all(shell(lab, pod, "true") for pod in PODS), 120)


def test_a_file_is_damaged_where_it_is_asked_for(lab, tmp_path):
    outside = tmp_path / "outside"
    outside.write_text("the machine's")
    assert shell(
        lab, "db-1", f"cd /log; mkdir wal; printf old > wal/1; touch -d 2020-01-01 wal/1; printf bbbbbb > wal/2; ln -s {outside} link"
    )
    assert "/log/wal/2" in lab.moorings("fault", "bit-flip", "db-1", "--file", "/log/wal/*", "--dry-run").stdout
    assert lab.fault("bit-flip", "sts/db", replica=1, file="/log/wal/*").hits == 1
    lab.fault("bit-flip", "pod/db-1", file="/log/*/2", offset=0)
    lab.fault("truncate", "pod/db-1", file="/log/wal/2", offset=-1)
    with pytest.raises(CommandFailed, match="pod default/db-0 has no such file"):
        lab.fault("truncate", "sts/db", file="/log/wal/2")
    with pytest.raises(CommandFailed, match="symbolic links are not followed"):
        lab.fault("truncate", "pod/db-1", file="/log/link")
    assert (shell(lab, "db-1", "cat /log/wal/*").stdout, outside.read_text()) == ("oldcbbcb", "the machine's")


@pytest.mark.parametrize(
    ("kind", "target", "options", "message"),
    [
        ("partition", "node-1", {"share": "one"}, "--share is for pods"),
        ("partition", "pod/client", {"share": "one"}, "leaves no other side"),
        ("partition", "sts/db", {"clients": "others"}, "--clients needs --share"),
        ("kill", "sts/db", {"share": "bridge"}, "is for faults of the network"),
        ("kill", "sts/db", {"container": "absent"}, "runs main, side"),
        ("bit-flip", "pod/client", {"file": "/sys/*/*"}, "has no such file"),
        ("clock", "node-1", {"drift": 5}, "--drift is for pods"),
        ("io-error", "pod/db-0", {}, "name one of the volumes .*: /data, /log"),
        ("io-error", "pod/db-0", {"volume": "/plain"}, "name one of the volumes"),
        ("disk-full", "pod/client", {}, "has no volume with a file system of its own"),
    ],
)
def test_what_can_not_work_is_refused(lab, kind, target, options, message):
    with pytest.raises(CommandFailed, match=message):
        lab.fault(kind, target, **options)


@pytest.mark.parametrize("name", ["crashed", "pod/crashed", "run=crashed"])
def test_nobody_waits_for_a_pod_that_has_ended(lab, name):
    lab.kubectl("run", "crashed", "--image=moorings.dev/busybox:1", "--restart=Never", "--", "sh", "-c", "echo no config; exit 3")
    lab.wait_for("its end", lambda: lab.get("pod", "crashed")["status"]["phase"] == "Failed")
    with pytest.raises(CommandFailed, match=r"has ended as Failed.*exit code 3\n  no config"):
        lab.wait_ready(name, timeout=3600)
    lab.delete("pod", "crashed")


def test_a_power_cut_of_pods_hits_their_nodes(lab):
    with lab.fault("power-cut", "sts/db", replica=2) as fault:
        assert fault.record.nodes == (lab.get("pod", "db-2")["spec"]["nodeName"],)
        assert fault.hits == 1
    lab.wait_for("the pod", lambda: shell(lab, "db-2", "true"), 120)


def test_the_successor_of_a_pod_gets_its_faults(lab):
    lab.wait_for("all pods", lambda: all(shell(lab, pod, "true") for pod in PODS), 120)
    full = lab.fault("disk-full", "sts/db", replica=0, volume="/data")
    failed = lab.fault("io-error", "pod/db-0", volume="/log")
    clock = lab.fault("clock", "pod/db-0", container="side")
    lab.delete("pod", "db-0")
    lab.wait_ready("db-0")
    lab.wait_for("one sandbox", lambda: len(endpoints.pods(find_lab(lab.name), name="db-0")) == 1)
    lab.wait_for("the full volume", lambda: "No space left" in writes(lab, "db-0", "/data").stderr)
    lab.wait_for("the failed volume", lambda: "Input/output error" in writes(lab, "db-0", "/log").stderr)
    lab.wait_for("the clock", lambda: clock.hits >= 2)
    full.heal()
    assert writes(lab, "db-0", "/data")
    failed.heal()
    lab.wait_for("the volume", lambda: writes(lab, "db-0", "/log"), 120)

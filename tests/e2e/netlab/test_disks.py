"""Nodes with disks of their own: faults reach a pod's own process wherever it writes, and a power cut loses what was not synced."""

import re
import subprocess
import time
from pathlib import Path

import pytest

from moorings_core.base.values.quantity import to_int
from moorings_core.kernel import mounts
from moorings_labs.disks.disk import disks_of
from moorings_labs.host import leak_check
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places
from tests.e2e.lab.pods_support import Room, container, pod
from tests.faults.workloads import claim

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
CLUSTER = """
storage:
- {name: image, backend: image, default: true, parameters: {fsType: ext4}}
- {name: btrfs, backend: btrfs, parameters: {poolSize: 512Mi}}
- {name: hostpath, backend: hostpath}
lab:
  profile: default
  nodes: [{name: server, roles: [server], disk: 128Mi}, {name: node-1, disk: 2Gi}, {name: plain}]
"""
CLASSES = ("image", "btrfs", "hostpath")
PLACES = ("root", "empty", *CLASSES)
WRITER = """
cp /bin/busybox /memory/; cd /memory; mkdir -p /root
for place in {places}; do
  while :; do
    echo $(./busybox dd if=/dev/zero of=/$place/file bs=8k count=1 conv=fsync status=none 2>&1 && echo written) >> $place
    ./busybox usleep 100000
  done &
done
wait
"""
"""Its program and its results are in memory, so that it can tell of a failed disk. Each write first frees the room that it needs"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as cluster:
        lab_id = places.layout(cluster).id
        yield cluster
    assert not [resource for resource in leak_check.read() if resource.lab == lab_id]


@pytest.fixture(scope="module")
def pods(lab):
    room = Room(lab, "default")
    claims = [claim(name) | {"spec": claim(name)["spec"] | {"storageClassName": name}} for name in CLASSES]
    claims.append(claim("raw") | {"spec": claim("raw")["spec"] | {"storageClassName": "btrfs", "volumeMode": "Block"}})
    volumes = [
        {"name": "empty", "emptyDir": {}},
        *({"name": name, "persistentVolumeClaim": {"claimName": name}} for name in (*CLASSES, "raw")),
    ]
    writer = container(
        script=WRITER.format(places=" ".join(PLACES)),
        volumeMounts=[{"name": name, "mountPath": f"/{name}"} for name in (*PLACES[1:], "memory")],
        volumeDevices=[{"name": "raw", "devicePath": "/dev/raw"}],
    )
    volumes.append({"name": "memory", "emptyDir": {"medium": "Memory"}})
    room.apply(*claims, pod("writer", writer, volumes=volumes, nodeSelector={"kubernetes.io/hostname": "node-1"}))
    room.apply(pod("bystander", container(script="exec sleep 9999"), nodeName="plain"))
    room.ready("bystander")
    wait_for_results(lab, "written")
    return room


def results(lab):
    """Return the lines that the writer has noted for each place."""
    first = node_processes.first_process(places.layout(lab), "node-1")
    path = next((mount.path for mount in mounts.mount_table(str(first)) if mount.path.endswith("empty-dir/memory")), "/nowhere")
    directory = Path(f"/proc/{first}/root{path}")
    return {place: (directory / place).read_text().splitlines() if (directory / place).exists() else [] for place in PLACES}


def wait_for_results(lab, pattern):
    before = results(lab)

    def all_match():
        latest = {place: lines[len(before[place]) :][-2:] for place, lines in results(lab).items()}
        if not all(len(lines) == 2 and all(re.search(pattern, line) for line in lines) for lines in latest.values()):
            raise LookupError(latest)
        return True

    lab.wait_for(f"the pod meets {pattern!r} everywhere", all_match, 120)


@pytest.mark.alone  # another test's `sync` would save the unsynced data
def test_a_power_cut_keeps_what_was_synced_and_loses_the_rest(lab, pods):
    """It writes until the cut: the machine may write its dirty pages back at any time."""
    each_place = f"for place in {' '.join(PLACES[1:])}; do cd /$place; %s; done"
    pods.sh("writer", each_place % "echo kept > synced; touch unsynced; sync synced unsynced .")
    append = f"while {each_place % 'echo >> unsynced'}; do echo; usleep 10000; done"
    with subprocess.Popen([*lab.kubectl_command(), "exec", "writer", "--", "sh", "-c", append], stdout=subprocess.PIPE) as client:
        try:
            written = client.stdout.read(10)
            with lab.fault("power-cut", "node-1"):
                devices = [Path(item.name).name for item in leak_check.read() if (item.kind, item.lab) == ("loop", places.layout(lab).id)]
        finally:
            client.kill()
        written += client.stdout.read()
    wait_for_results(lab, "written")
    assert lab.wait_for("exec", lambda: pods.sh("writer", each_place % "cat synced")).split() == ["kept"] * 4
    assert max(map(int, pods.sh("writer", each_place % "wc -c < unsynced").split())) < len(written)
    assert sorted(devices) == ["btrfs.img", "disk.img", "disk.img"], "only the other node's pool is left"


def test_the_node_reports_the_size_of_its_disk(lab):
    assert 1.9 < to_int(lab.get("node", "node-1")["status"]["capacity"]["ephemeral-storage"]) / 2**30 <= 2


def test_a_slow_disk_slows_the_pod_down(lab, pods):
    with lab.fault("slow-disk", "node-1", milliseconds=200) as fault:
        with lab.fault("slow-disk", "node-1", milliseconds=10):
            pass
        started = time.monotonic()
        before = results(lab)
        wait_for_results(lab, "written")
        writes = {place: len(lines) - len(before[place]) for place, lines in results(lab).items()}
        assert sum(writes.values()) <= 5 * (time.monotonic() - started) + len(PLACES), writes
        assert max(writes.values()) <= 2 * (time.monotonic() - started), writes
    assert fault.hits >= len(PLACES)


def test_a_full_disk_reaches_the_pod_and_takes_no_room_of_the_machine(lab, pods):
    with lab.fault("disk-full", "node-1") as fault:
        wait_for_results(lab, "No space left on device|btrfs.*(Read-only|Input/output)")
        with lab.fault("disk-full", "node-1"):
            pass
        wait_for_results(lab, "dd: ")
        assert all(disk.image.stat().st_blocks * 512 < 500e6 for disk in disks_of(places.layout(lab)))
        pods.sh("bystander", "echo > /file && sync /file")
    assert fault.hits >= 2 * len(PLACES)
    wait_for_results(lab, "written")


def test_a_failed_disk_reaches_the_pod(lab, pods, tmp_path):
    with lab.fault("io-error", "node-1") as fault:
        wait_for_results(lab, "Input/output error|Read-only file system")
        lab.moorings("export", "logs", str(tmp_path))
        assert (tmp_path / "nodes/node-1/agent.log").read_text()
    assert fault.hits >= len(PLACES)
    wait_for_results(lab, "written")


def test_the_store_does_not_take_a_failed_disk_for_a_damaged_file(lab):
    lab.kubectl("create", "configmap", "before")
    with lab.fault("io-error", "server"):
        for _ in range(3):  # the first failure empties SQLite's cache
            assert "disk I/O error" in lab.kubectl("create", "configmap", "during", check=False).stderr
    assert lab.get("configmap", "before")


def test_without_a_disk_no_fault_pretends_to_reach_pods(lab, pods):
    assert "not its pods" in lab.moorings("fault", "disk-full", "plain").stderr
    pods.sh("bystander", "dd if=/dev/zero of=/file count=1 conv=fsync")
    lab.moorings("fault", "heal", "plain")
    with lab.fault("disk-full", "plain") as fault:
        pods.apply(pod("late", container(script="exec sleep 9999"), nodeName="plain"))
        lab.wait_for("the node's programs are hit", lambda: fault.hits)
    refusal = lab.moorings("fault", "power-cut", "plain", check=False)
    assert (refusal.returncode, "has no disk" in refusal.stderr) == (2, True)


def test_a_node_with_a_disk_is_added_and_removed(lab):
    lab.moorings("node", "add", "extra", "--disk", "256Mi")
    assert [disk.node for disk in disks_of(places.layout(lab)) if disk.is_mounted()] == ["extra", "node-1", "server"]
    lab.moorings("node", "remove", "extra")
    assert not [item for item in leak_check.read() if item.lab == places.layout(lab).id and "extra" in item.name]


def test_disks_come_back_after_a_reboot_of_the_machine(lab, pods):
    lab.wait_for("exec", lambda: pods.sh("writer", "echo orderly | tee /image/word /btrfs/word /hostpath/word"))
    lab.moorings("node", "shutdown", "node-1")
    for node in ("plain", "server"):
        lab.moorings("node", "poweroff", node)
    for disk in disks_of(places.layout(lab)):
        mounts.unmount(disk.mount_point)
        disk.mount_point.rmdir()  # other labs' nodes may have copies
        lab.wait_for("its device is free", lambda disk=disk: disk.loop() is None)
        disk.mount_point.mkdir()
    lab.moorings("up", "--no-merge")
    specification = pods.get("writer")["spec"]
    lab.delete("pod", "writer")
    pods.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "writer"}, "spec": specification})
    pods.ready("writer")
    assert pods.sh("writer", "cat /image/word /btrfs/word /hostpath/word").split() == ["orderly"] * 3

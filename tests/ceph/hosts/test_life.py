"""The file drives Ceph's disks and hosts from creation to deletion, and a volume keeps its data. Each test continues the one before."""

from pathlib import Path

import pytest

from moorings_core.kernel import loop_devices

from .site import IDLE, PATIENCE, A, B, site

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(1800)]
GUIDE = Path(__file__).parents[3] / "docs/guides/ceph-on-hosts.md"
THREE = {"host-1": [A], "host-2": [A], "host-3": [A]}
NOTES = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: notes}}
spec:
  selector: {{matchLabels: {{app: notes}}}}
  template:
    metadata: {{labels: {{app: notes}}}}
    spec:
      containers:
      - {IDLE}
  volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 128Mi}}}}}}}}]
"""


@pytest.fixture(scope="module")
def hosts():
    with site() as hosts:
        yield hosts


def lines_of(heading):
    return GUIDE.read_text().partition(f"## {heading}")[2].split("```")[1].removeprefix("sh")


def write_note(hosts):
    script = "head -c 20000000 /dev/urandom > /data/note; sync /data/note /data; md5sum < /data/note"
    hosts.note = hosts.kubectl(f"exec notes-0 -- sh -ec '{script}'")


def assert_note_is_whole(hosts):
    """A new pod reads it, so that no cache answers."""
    hosts.kubectl("delete pod notes-0")
    hosts.kubectl(f"rollout status statefulset/notes --timeout={PATIENCE}s")
    assert hosts.kubectl("exec notes-0 -- sh -c 'md5sum < /data/note'") == hosts.note


def test_disks_that_are_not_empty_are_refused_by_name_and_stay_as_they_are(hosts):
    hosts.on("host-1", f"mkfs.ext4 -q {B}; mkdir /srv/used; mount {B} /srv/used")
    hosts.on("host-2", f"mkswap {B}")
    hosts.on("host-3", rf"printf '\125\252' | dd of={B} bs=1 seek=510 conv=fsync")
    hosts.on("host-4", "echo '[global]' > /etc/ceph/ceph.conf")
    hosts.give({"host-1": [A, B], "host-2": [A, B, "/dev/sdz"], "host-3": [A, B, "/dev/disk/by-id/lab-ceph-0", "/dev/null"], "host-4": [A]})
    refusal = hosts.says("cluster create", code=2)
    for reason in (
        f"host-1: {B} is mounted at /srv/used",
        f"host-2: {B} has a signature of swap",
        "host-2: /dev/sdz does not exist",
        f"host-3: {B} has a signature of dos",
        f"host-3: /dev/disk/by-id/lab-ceph-0 is the disk that the file has as {A}",
        "host-3: /dev/null is not a block device",
        "host-4: it has /etc/ceph/ceph.conf of a Ceph that moorings has not set up",
    ):
        assert reason in refusal
    assert [hosts.signatures(host, B) for host in THREE] == [["ext4"], ["swap"], ["dos"]]
    assert [hosts.signatures(host, A) + hosts.leftovers(host).split() for host in THREE] == [[]] * 3
    hosts.on("host-1", "umount /srv/used")
    hosts.on("host-4", "rm /etc/ceph/ceph.conf")
    for host in THREE:
        hosts.on(host, f"wipefs --all {B}")


def test_a_cluster_gets_ceph_and_a_second_run_changes_nothing(hosts):
    hosts.give(THREE)
    assert "volume/shared: ok" in hosts.says("cluster create")
    assert {(pool["size"], pool["min_size"]) for pool in hosts.ceph("osd pool ls detail")} == {(3, 2)}
    assert hosts.ceph("config get mds")["defer_client_eviction_on_laggy_osds"]["value"] == "false"
    assert hosts.osds() == list(THREE)
    assert [hosts.signatures(host, B) for host in THREE] == [[]] * 3
    assert "already matches the file" in hosts.says("apply")
    hosts.apply(NOTES, "statefulset/notes")
    write_note(hosts)
    hosts.wait_until_well()


def test_a_frozen_host_powers_off_although_it_serves_a_volume(hosts):
    host = hosts.items("pods")["notes-0"]["spec"]["nodeName"]
    [file] = hosts.on(host, "grep -o '[0-9a-f]*[.]fuse' /proc/self/mountinfo").stdout.split()
    assert loop_devices.named(file)
    with hosts.lab.fault("freeze", host):
        hosts.power_off(host)
    hosts.lab.wait_for("its loop device is detached", lambda: not loop_devices.named(file))
    hosts.power_on(host)
    hosts.wait_until_well()
    assert_note_is_whole(hosts)


def test_a_disk_is_recognized_after_its_name_has_changed(hosts):
    hosts.on("host-2", f"systemctl stop ceph-osd@$(cat /var/lib/ceph/osd/*/whoami); ln -sfn $(readlink {B}) {A}; rm -r /dev/moorings-ceph")
    plan = hosts.says("apply")
    assert "start osd." in plan
    assert "format" not in plan
    assert (hosts.osds(), hosts.signatures("host-2", A)) == (list(THREE), [])
    hosts.give(THREE | {"host-2": ["/dev/disk/by-id/lab-ceph-0"]})
    assert "know the disk of osd." in hosts.says("apply")
    hosts.on("host-2", f"ln -sfn $(readlink /dev/disk/by-id/lab-ceph-0) {A}")
    hosts.give(THREE)
    hosts.says("apply")
    assert hosts.osds() == list(THREE)


def test_a_host_comes_and_another_goes_with_its_monitor(hosts):
    disks = {"host-1": [A], "host-2": [A, B], "host-4": [A]}
    hosts.give(disks)
    plan = hosts.says("apply")
    assert "all data keeps three copies throughout" in plan
    assert hosts.osds() == ["host-1", "host-2", "host-2", "host-4"]
    assert hosts.ceph("quorum_status")["quorum_names"] == list(disks)
    assert hosts.signatures("host-3", A) == []
    assert hosts.on("host-3", "find /etc/ceph /var/lib/ceph /etc/systemd/system/ceph* -type f; pgrep -l ceph", check=False).stdout == ""
    assert "already matches the file" in hosts.says("apply")
    assert_note_is_whole(hosts)
    hosts.wait_until_well()


def test_a_disk_is_not_removed_without_room_for_its_data(hosts):
    hosts.give({"host-1": [A], "host-2": [A, B], "host-4": []})
    assert "only 2 have cephDisks" in hosts.says("apply", code=2)
    hosts.give({"host-1": [], "host-2": [], "host-4": []})
    assert "it has the class safe and shared" in hosts.says("apply --allow-data-loss", code=1)
    hosts.on("host-4", "systemctl stop ceph-osd@$(cat /var/lib/ceph/osd/*/whoami)")
    hosts.break_disk("host-4", A)
    hosts.give({"host-1": [A], "host-2": [A], "host-4": [A]})
    refusal = hosts.says("apply", code=1)
    assert "only 2 hosts would have a working disk" in refusal
    assert f"{A}, the disk of osd." in refusal
    assert hosts.signatures("host-2", B) == ["ceph_bluestore"]


def test_nothing_restarts_while_a_copy_is_missing(hosts):
    hosts.give({"host-1": [A], "host-2": [A, B], "host-4": [A]})
    hosts.wait_for_status("Degraded data redundancy")
    assert "was not rebooted, because Ceph has made no progress" in hosts.says("cluster reboot --timeout 10", code=1)
    hosts.kubectl("delete configmap -n kube-system moorings-reboot")
    hosts.sections["server"] = {"backups": hosts.sections["server"]["backups"] | {"keep": 5}}
    hosts.give({"host-1": [A], "host-2": [A, B], "host-4": [A]})
    assert "nothing was restarted, because Ceph" in hosts.says("apply --timeout 10", code=1)


def test_a_failed_disk_is_replaced(hosts):
    hosts.give({"host-1": [A], "host-2": [A], "host-4": [B]})
    assert "redundancy is reduced until" in hosts.says("apply")
    assert hosts.osds() == ["host-1", "host-2", "host-4"]
    assert hosts.signatures("host-2", B) == []
    assert_note_is_whole(hosts)
    hosts.wait_until_well()


def test_a_host_whose_system_has_lost_cephs_files_gets_its_disk_back(hosts):
    before = {osd["uuid"] for osd in hosts.ceph("osd dump")["osds"]}
    hosts.on("host-2", lines_of("A former host returns").replace("moorings uninstall --yes", ""))
    left = hosts.on("host-2", "find /etc/ceph /var/lib/ceph /etc/systemd/system/ceph* -type f; pgrep -l ceph-[mo]", check=False)
    assert left.stdout == ""
    assert f"take up {A}, which has this Ceph's data" in hosts.says("apply")
    assert {osd["uuid"] for osd in hosts.ceph("osd dump")["osds"] if osd["up"]} == before
    hosts.wait_until_well()


def test_delete_keeps_the_data_and_a_restore_adopts_it(hosts):
    hosts.on("host-1", "moorings backup /mnt/outside/objects.backup")
    write_note(hosts)
    assert "Ceph's disks and /var/lib/ceph" in hosts.says("cluster delete --yes")
    assert hosts.on("host-1", "pgrep -l ceph", check=False).stdout == ""
    assert "it has the Ceph of the cluster shop" in hosts.says("cluster create", code=2)
    assert "format" not in hosts.says("cluster restore /mnt/outside/objects.backup")
    assert_note_is_whole(hosts)


def test_delete_data_leaves_empty_disks_and_no_file(hosts):
    hosts.says("cluster delete --yes")
    assert "no host has any part of the cluster" in hosts.says("cluster delete --yes --delete-data")
    for host, disk in (("host-1", A), ("host-2", A), ("host-4", B)):
        assert hosts.signatures(host, disk) == []
        assert hosts.on(host, "find /etc/ceph /var/lib/ceph /etc/systemd/system/ceph* -type f; pgrep -l ceph", check=False).stdout == ""
        assert hosts.leftovers(host) == ""

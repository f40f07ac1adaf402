"""The decisions about Ceph on the hosts' disks: which disk is whose, where monitors run, and when a host or disk may go."""

import subprocess
from dataclasses import replace

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.clusters.lifecycle.ceph import checks, host_files, host_state, monitors, osds
from moorings_core.clusters.lifecycle.ceph.disk_slots import Use, slots_of
from moorings_core.clusters.lifecycle.ceph.host_state import Daemon, Disk, HostState, LocalOsd
from moorings_core.clusters.lifecycle.ceph.redundancy import shortfall
from moorings_core.clusters.lifecycle.ceph.retirement import lack_of_room
from moorings_core.clusters.lifecycle.ceph.storage import Demand
from moorings_core.clusters.lifecycle.host_facts import HostFacts
from moorings_core.clusters.lifecycle.hosts import Host, Target
from moorings_core.clusters.lifecycle.membership import Membership
from moorings_core.config import ConfigError, own_ceph
from moorings_core.config.validation import validate
from moorings_core.health.ceph_watch import problem
from moorings_core.ports.objects import Key

GIB = 1 << 30
FSID = "f" * 36
SIGNATURE = "has a signature of ceph_bluestore"


def text_of(storage=(), disks=(["/dev/sdb"],) * 3):
    hosts = [{"address": f"host-{index}", "cephDisks": paths} for index, paths in enumerate(disks)]
    hosts[0]["roles"] = ["server", "node"]
    return yaml.safe_dump({"machines": {"hosts": hosts}} | ({"storage": list(storage)} if storage else {}))


def config_of(text):
    return validate(text, "metal.yaml", is_on_server=False).config


@pytest.mark.parametrize(
    ("disks", "message"),
    [
        ([["/dev/sdb"], ["/dev/sdb"], []], "only 2 have cephDisks"),
        ([["/dev/sdb", "/dev/sdb"]] * 3, "/dev/sdb is given twice"),
        ([["sdb"]] * 3, "expected a block device"),
        ([["/dev/../etc/passwd"]] * 3, "expected a block device"),
        ([["/dev/sd*"]] * 3, "expected a block device"),
        ([["/dev/sdb; reboot"]] * 3, "expected a block device"),
        ([[f"/dev/vd{number}" for number in range(65)]] * 3, "at most 64 disks"),
    ],
)
def test_a_wrong_list_of_disks_is_refused(disks, message):
    with pytest.raises(ConfigError, match=message):
        config_of(text_of(disks=disks))


def test_only_classes_without_monitors_use_the_hosts_ceph():
    own = [{"name": "a", "backend": "ceph"}, {"name": "b", "backend": "ceph", "parameters": {"pool": "fast"}}]
    foreign = {"name": "c", "backend": "cephfs", "parameters": {"monitors": ["192.0.2.99"]}}
    text = text_of([*own, foreign])
    completed = config_of(own_ceph.with_monitors(text, config_of(text), ["192.0.2.1"]))
    assert [entry.parameters.get("monitors") for entry in completed.storage] == [["192.0.2.1"], None, ["192.0.2.99"]]
    assert Demand.of(config_of(text)) == Demand(frozenset({"volumes", "fast"}), "", "", {Key("kube-system", "ceph"): "ceph"})
    inheriting = text_of([foreign | {"backend": "ceph"}, {"name": "d", "backend": "cephfs"}])
    assert own_ceph.entries(config_of(inheriting)) == []


def empty(path, device=None, size=10 * GIB):
    return Disk(path, device or path, size)


def labelled(path, uuid, device=None, fsid=FSID):
    return Disk(path, device or path, 10 * GIB, SIGNATURE, uuid, fsid)


def uses(disks, local=(), members=("x", "y")):
    return [(slot.use, slot.osd_uuid) for slot in slots_of(HostState(osds=local, disks=disks), FSID, members)]


def test_a_path_follows_its_disk_when_all_names_shift():
    local = [LocalOsd("0", "x", "/dev/sdb", "/dev/sdc"), LocalOsd("1", "y", "/dev/sdc", "/dev/sdd")]
    for newcomer in (empty("/dev/sdb"), Disk("/dev/sdb", "/dev/sdb", GIB, "is mounted at /")):
        assert uses([newcomer, labelled("/dev/sdc", "x")], local) == [(Use.KEPT, "x"), (Use.KEPT, "y")]


@pytest.mark.parametrize(
    ("disk", "expected"),
    [
        (Disk("/dev/sdb", obstacle="does not exist"), (Use.FAILED, "x")),
        (empty("/dev/sdb"), (Use.NEW, "")),
        (Disk("/dev/sdb", "/dev/sdb", 10 * GIB, "has a signature of ext4"), (Use.REFUSED, "")),
    ],
)
def test_the_path_of_a_failed_disk_is_judged_by_what_is_there_now(disk, expected):
    assert uses([disk], [LocalOsd("0", "x", "/dev/sdb")]) == [expected]


def test_a_working_disk_that_takes_the_name_of_a_failed_one_keeps_its_osd():
    local = [LocalOsd("0", "x", "/dev/sdb"), LocalOsd("1", "y", "/dev/sdc", "/dev/sdb")]
    assert uses([labelled("/dev/sdb", "y"), Disk("/dev/sdc", obstacle="does not exist")], local) == [(Use.FAILED, "x"), (Use.KEPT, "y")]


@pytest.mark.parametrize(
    ("disk", "use"),
    [
        (labelled("/dev/sdb", "x"), Use.ADOPTED),
        (labelled("/dev/sdb", "purged"), Use.REFUSED),
        (labelled("/dev/sdb", "x", fsid="e" * 36), Use.REFUSED),
        (labelled("/dev/sdb", "x", fsid=""), Use.REFUSED),
        (empty("/dev/sdb", size=4 * GIB), Use.REFUSED),
    ],
)
def test_a_label_counts_only_if_this_ceph_has_that_osd(disk, use):
    assert uses([disk])[0][0] is use


def test_a_disk_whose_formatting_was_interrupted_is_formatted_again():
    unfinished = LocalOsd("0", "x", "/dev/sdb", "/dev/sdb", is_unfinished=True)
    assert uses([labelled("/dev/sdb", "x", fsid="")], [unfinished]) == [(Use.NEW, "")]


def test_two_names_of_one_empty_disk_give_one_osd():
    assert uses([empty("/dev/disk/by-id/a", "/dev/sdb"), empty("/dev/sdb")]) == [(Use.NEW, ""), (Use.REFUSED, "")]


def host_of(**facts):
    return Host(Target("a", "a", ceph_disks=("/dev/sdb",)), None, HostFacts(**facts), ("192.0.2.1",))


def obstacles(state, **facts):
    return " ".join(checks.obstacles(host_of(**facts), state, slots_of(state, FSID, None), FSID))


def test_the_preflight_of_a_host():
    fit = HostState(memory=4 * GIB, disks=[empty("/dev/sdb")])
    assert obstacles(fit) == ""
    assert "has 4.0 GiB of memory, and needs 5.0" in obstacles(replace(fit, disks=[empty("/dev/sdb"), empty("/dev/sdc")]))
    assert "TCP 6789" in obstacles(fit, ports={"TCP 6789"})
    assert "has not set up" in obstacles(replace(fit, daemons={Daemon("osd", "7"): True}))
    assert "the Ceph of the cluster old" in obstacles(fit, ceph_owner=Membership("old", "e" * 36, "a", [], {}))


def test_the_scripts_parse_in_the_shell():
    disk = labelled("/dev/disk/by-id/wwn-0x5:1#a", FSID)
    local = LocalOsd("0", FSID, disk.path)
    scripts = [host_state.SCRIPT, host_files.ACTIVATION_SCRIPT, osds.creation_script(disk, GIB), osds.adoption_script(disk, "0")]
    for script in (*scripts, osds.erasing_script([local]), osds.erasing_script([])):
        subprocess.run(["sh", "-n"], input=script.encode(), check=True)


ADDRESSES = {name: f"192.0.2.{number}" for number, name in enumerate("abcdef", 1)}
names = st.sets(st.sampled_from(sorted(ADDRESSES)), min_size=3)


def addresses(chosen):
    return {name: ADDRESSES[name] for name in chosen}


@given(names, names)
def test_monitors_move_only_from_hosts_that_leave(before, after):
    present = monitors.choose({}, addresses(before), ())
    chosen = monitors.choose(present, addresses(after), ())
    assert len(chosen) == 3
    assert present.keys() & after <= chosen.keys() <= after
    assert monitors.choose(chosen, addresses(after), ()) == chosen


def test_a_host_that_is_only_off_keeps_its_monitor():
    assert list(monitors.choose(addresses("abc"), addresses("abd"), {"c"})) == ["a", "b", "c"]


@pytest.mark.parametrize(
    ("capacities", "stored", "fits"),
    [([10, 10, 10], 8, True), ([10, 10, 10], 9, False), ([100, 100, 5], 5, False), ([100, 100, 5, 5], 8, True), ([9, 9, 0], 0, False)],
)
def test_room_is_counted_with_one_copy_on_a_host(capacities, stored, fits):
    assert (lack_of_room([size * GIB for size in capacities], stored * GIB) == "") is fits


def answers(quorum="abc", up=(1, 1, 1), state="active+clean", reported=9, standbys=("b",)):
    monmap = {"mons": [{"name": name, "addr": f"{ADDRESSES[name]}:6789/0"} for name in "abc"]}
    osd_map = {"pools": [{}], "osds": [{"osd": number, "in": 1, "up": is_up, "up_from": 5} for number, is_up in enumerate(up)]}
    fs_map = {"standbys": standbys, "filesystems": [{"mdsmap": {"fs_name": "cephfs", "info": {"a": {"state": "up:active"}}}}]}
    group = {"state": state, "acting": [0, 1, 2], "reported_epoch": reported, "stat_sum": {"num_objects_degraded": 0}}
    return {"quorum_names": list(quorum), "monmap": monmap}, osd_map, fs_map, {"pg_ready": True, "pg_stats": [group]}


@pytest.mark.parametrize("state", ["active+clean", "active+clean+scrubbing+deep", "active+remapped+backfilling"])
def test_a_host_may_go_while_all_copies_exist(state):
    assert shortfall(*answers(state=state)) is None


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"quorum": "ab"}, "the monitor on c"),
        ({"up": (1, 0, 1)}, "osd.1 is down"),
        ({"state": "active+undersized"}, "copies are missing"),
        ({"state": "peering"}, "copies are missing"),
        ({"reported": 4}, "copies are missing"),
        ({"standbys": ()}, "no metadata server stands by"),
    ],
)
def test_no_host_may_go_otherwise(change, reason):
    assert reason in shortfall(*answers(**change)).reason


def status(up=3, **checks):
    tree = {code: {"severity": "HEALTH_WARN", "summary": {"message": code.lower()}} | fields for code, fields in checks.items()}
    return {"health": {"checks": tree}, "osdmap": {"num_osds": 3, "num_up_osds": up}}


def test_the_watch_reports_what_endangers_data():
    assert problem(status(RECENT_CRASH={}, PG_DEGRADED={"muted": True})) == ""
    assert problem(status(MON_CLOCK_SKEW={}, OSD_NEARFULL={}, PG_DAMAGED={"severity": "HEALTH_ERR"})).startswith(
        "pg_damaged; osd_nearfull; mon_clock_skew; see"
    )
    assert "1 of 3 OSDs are down" in problem(status(up=2))
    assert problem(status(MON_DISK_LOW={}), ["host-2"]).startswith("disks are down on host-2; mon_disk_low; see")


def test_hosts_of_a_ceph_from_before_a_restore_are_told_by_their_key():
    states = {"a": HostState(key_digest="new"), "b": HostState(key_digest="new"), "blank": HostState()}
    assert checks.mixed_foundings(states) == ""
    assert "keys of a, b and of old differ" in checks.mixed_foundings(states | {"old": HostState(key_digest="former")})

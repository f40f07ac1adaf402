"""The part of `cluster create`, `apply` and `delete` that concerns Ceph, over SSH on one host. Each test continues from the one before.

Each emulated host takes a core. So the file's other two are left out, and Ceph is told to put its copies on the disks of one.
"""

import hashlib
import json
import os
import shutil
import uuid
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import yaml

from moorings_core.clusters.lifecycle.census import Census
from moorings_core.clusters.lifecycle.ceph import deletion, osds
from moorings_core.clusters.lifecycle.ceph.census import CephCensus
from moorings_core.clusters.lifecycle.ceph.disk_slots import Use
from moorings_core.clusters.lifecycle.ceph.growth import CephGrowth
from moorings_core.clusters.lifecycle.ceph.host_state import Disk, read_host_state
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.session import Options, open_session
from moorings_core.clusters.lifecycle.ssh import ScriptFailed
from moorings_core.config import own_ceph
from moorings_testing.waiting import until

from .guest import ADDRESS, IMAGE, SECONDS, Guest

pytestmark = [pytest.mark.long, pytest.mark.timeout(3000)]
UID = str(uuid.uuid4())
BY_ID = "/dev/disk/by-id/virtio-"
OURS = ("first", "second", "third")
PATHS = ["/dev/vdb", f"{BY_ID}second", f"{BY_ID}third"]
"""After the power cut, /dev/vdb is a disk with somebody else's data"""
USED = {
    "partitioned": ("printf 'label: gpt\\n,1G\\n' | sfdisk -q $disk", "has the partitions or volumes vde1"),
    "table": ("echo 'label: dos' | sfdisk -q $disk", "has a signature of dos"),
    "mounted": ("mkfs.ext4 -q $disk 16M; mount -o ro $disk /mnt", "is mounted at /mnt"),
    "lvm": ("pvcreate -q $disk", "has a signature of LVM2_member"),
    # This format has its superblock at the end, so the beginning of the disk is all zeros.
    "raid": ("mdadm -C /dev/md0 -q -e 1.0 -l 1 -n 2 $disk missing; udevadm settle; mdadm -S -q /dev/md0", "has a signature of linux_raid"),
    "ext4": ("mkfs.ext4 -q $disk 16M", "has a signature of ext4"),
}
UNITS = ["ceph-mon@one", "ceph-mgr@one", "ceph-mds@on-one", "ceph-osd@0", "ceph-osd@1", "ceph-osd@2"]
DATA = os.urandom(32).hex() * 4096


@pytest.fixture(scope="module")
def guest(tmp_path_factory):
    assert (IMAGE / "root.img").exists(), "scripts/ceph-host-image.sh makes the image"
    guest = Guest(tmp_path_factory.mktemp("guest"))
    try:
        guest.boot([*OURS, *USED])
        guest.run("echo CEPH_ARGS=--osd-crush-chooseleaf-type=0 >> /etc/default/ceph")
        guest.run("".join(f"disk={BY_ID}{name}; {script}\n" for name, (script, _) in USED.items()) + "udevadm settle; sync")
        yield guest
    finally:
        guest.cut_power()
        shutil.rmtree(guest.directory)


@pytest.fixture(autouse=True)
def _journal(guest):
    yield
    print(guest.run("journalctl --no-pager --boot --lines 100 --unit 'ceph*'"))


@asynccontextmanager
async def ceph_of(guest, disks=PATHS):
    """Yield the census of a command whose file gives the guest these disks, before its preflight."""
    ssh = {"user": "root", "port": guest.port, "identityFile": f"{IMAGE}/key", "knownHostsFile": f"{IMAGE}/known_hosts"}
    hosts = [{"address": "127.0.0.1", "name": "one", "nodeIP": ADDRESS, "roles": ["server", "node"], "cephDisks": disks}]
    hosts += [{"address": f"{name}.invalid", "roles": ["node"], "cephDisks": disks} for name in ("two", "three")]
    document = {
        "metadata": {"name": f"ceph-{os.getpid()}"},
        "storage": [{"name": "safe", "backend": "ceph", "default": True}, {"name": "shared", "backend": "cephfs"}],
        "machines": {"ssh": ssh | {"configFile": os.devnull}, "hosts": hosts},
    }
    file = ClusterFile.load(Path("metal.yaml"), yaml.safe_dump(document))
    async with open_session(file, Options(timeout=SECONDS), UID, is_exclusive=False) as session:
        survey = await session.survey(session.listed_targets()[:1])
        assert survey.unreachable == []
        survey.hosts[0].addresses = (ADDRESS,)
        census = Census(session, is_restore=False)
        census.hosts = survey.hosts
        yield CephCensus(session, census)


def digests(guest, disks=USED):
    return {name: guest.digest(name) for name in disks}


def require_daemons(guest):
    """Each unit is Debian's with our drop-in, has not failed, and has dropped root behind the unit's filter of system calls."""
    for unit in UNITS:
        kind = unit.partition("@")[0]
        shown = guest.run(f"systemctl show {unit}; tr -s ':\\t' = < /proc/$(systemctl show -P MainPID {unit})/status")
        state = dict(line.partition("=")[::2] for line in shown.splitlines())
        expected = {
            "FragmentPath": f"/lib/systemd/system/{kind}@.service",
            "DropInPaths": f"/etc/systemd/system/{kind}@.service.d/moorings.conf",
            "ActiveState": "active",
            "NRestarts": "0",
            "StartLimitIntervalUSec": "0",
            "ProtectSystem": "full",
            "Seccomp": "2",
        }
        assert {key: state[key] for key in expected} == expected
        assert guest.run(f"stat -c %U /proc/{state['MainPID']}") == "ceph\n"


def osds_are_up(guest):
    """The map may be from before the power cut, so the daemons are asked."""
    script = "for id in 0 1 2; do ceph daemon osd.$id status | grep -c '\"active\"' || break; done"
    return guest.run(script).split() == ["1"] * 3


async def test_used_disks_are_refused_by_name(guest):
    before = digests(guest)
    async with ceph_of(guest, [f"{BY_ID}{name}" for name in (*USED, "root")]) as ceph:
        with pytest.raises(Refused) as refusal:
            await ceph.inspect()
    for name, (_, reason) in USED.items():
        assert f"{BY_ID}{name} {reason}" in str(refusal.value)
    assert f"{BY_ID}root is mounted at /:" in str(refusal.value)
    assert digests(guest) == before


async def test_the_daemons_run_under_debians_units(guest):
    before = digests(guest)
    async with ceph_of(guest) as ceph:
        await ceph.inspect()
        growth = CephGrowth(ceph)
        await growth.plan(None)
        await growth.run()
    require_daemons(guest)
    assert digests(guest) == before


async def test_a_disk_that_was_used_after_the_preflight_is_not_formatted(guest):
    before = digests(guest)
    async with ceph_of(guest) as ceph:
        for name, (_, reason) in USED.items():
            with pytest.raises(ScriptFailed, match=reason):
                await ceph.census.hosts[0].connection.change(osds.creation_script(Disk(f"{BY_ID}{name}"), 1 << 30))
    assert digests(guest) == before


async def test_data_survives_a_power_cut_after_which_the_disks_have_other_names(guest):
    async with ceph_of(guest) as ceph:
        pool = own_ceph.parameter(ceph.session.config.storage[0], "pool")
        before = {osd.uuid: osd.device for osd in (await read_host_state(ceph.census.hosts[0])).osds}
    guest.run(f"printf %s {DATA} | rados --pool {pool} put acknowledged -")
    guest.cut_power()
    guest.boot([*reversed(USED), *reversed(OURS)])
    await until(lambda: osds_are_up(guest), "the OSDs run", timeout=SECONDS)
    assert guest.run(f"rados --pool {pool} get acknowledged - | sha256sum").split()[0] == hashlib.sha256(DATA.encode()).hexdigest()
    require_daemons(guest)
    assert json.loads(guest.run(f"ceph osd pool get {pool} size --format json"))["size"] == 3
    async with ceph_of(guest) as ceph:
        await ceph.inspect()
        [slots] = ceph.slots.values()
        assert [slot.use for slot in slots] == [Use.KEPT] * 3
        assert [before[slot.osd.uuid] for slot in slots] == ["/dev/vdb", "/dev/vdc", "/dev/vdd"]
        assert [slot.osd.device for slot in slots] == ["/dev/vdj", "/dev/vdi", "/dev/vdh"]
        changes = [step for step in await CephGrowth(ceph).plan(None) if step.subject == "Ceph on one"]
        assert changes == []


async def test_erasing_empties_the_disk_of_the_osd_and_no_other(guest):
    guest.run("systemctl stop ceph-osd@1 ceph-osd@2")  # they would write to their disks
    others = [*USED, *OURS[1:]]
    before = digests(guest, others)
    assert guest.run("blkid -p -o value -s TYPE /dev/vdb") == "ext4\n"
    async with ceph_of(guest, [f"{BY_ID}first"]) as ceph:
        [host] = ceph.census.hosts
        state = await read_host_state(host)
        assert state.disks[0].obstacle == "has a signature of ceph_bluestore"
        await host.connection.change(osds.erasing_script([osd for osd in state.osds if osd.path == "/dev/vdb"]))
        assert (await read_host_state(host)).disks[0].obstacle == ""
    assert digests(guest, others) == before


async def test_deleting_the_data_leaves_empty_disks_and_no_unit(guest):
    before = digests(guest)
    async with ceph_of(guest, [f"{BY_ID}{name}" for name in OURS]) as ceph:
        [host] = ceph.census.hosts
        assert (await read_host_state(host)).daemons
        await deletion.remove(host, delete_data=True)
        state = await read_host_state(host)
    assert (state.daemons, state.checksums) == ({}, {})
    assert guest.run(f"wipefs {' '.join(BY_ID + name for name in OURS)}; find /etc/systemd/system -name 'ceph-*@*'") == ""
    assert guest.run("systemctl list-units --no-legend --state=active,activating,failed 'ceph-???@*'") == ""
    assert digests(guest) == before

"""A node's pools open, with the volumes that the cluster names and the data that a pod has written."""

import subprocess
from contextlib import closing

from tests.stored_data.copies import opens

from moorings_core.base.component_helpers.claim_records import ClaimRecord
from moorings_csi.hostpath_pool import HostPathPool
from moorings_csi.image_pool import ImagePool
from moorings_csi.ledger import Ledger

MIB = 1 << 20


def handle_of(stored, claim):
    [volume] = (each for each in stored.json("persistent-volumes.json") if each["spec"]["claimRef"]["name"] == claim)
    return volume["spec"]["csi"]["volumeHandle"]


def open_pool(stored, name, kind):
    root = stored.path / "pools" / name
    return closing(Ledger(root, kind(root)))


@opens("volumes")
def test_an_image_and_its_file_system(stored):
    with open_pool(stored, "image", ImagePool) as ledger:
        volume = ledger.volumes.get(handle_of(stored, "disk"))
        assert ledger.pool.stored() == [volume.data]
    assert (volume.state, volume.capacity, volume.fs_type) == ("ready", 16 * MIB, "ext4")
    image = stored.path / "pools/image/volumes" / volume.data
    assert subprocess.run(["/sbin/debugfs", "-R", "cat word", image], capture_output=True, check=True).stdout == b"on a disk\n"


@opens("volumes")
def test_a_directory_and_its_snapshot(stored):
    with open_pool(stored, "hostpath", HostPathPool) as ledger:
        volume = ledger.volumes.get(handle_of(stored, "files"))
        [snapshot] = ledger.snapshots
        assert (ledger.pool.attach(volume) / "word").read_text() == "in a directory\n"
        assert sorted(ledger.pool.stored()) == [snapshot.data, volume.data]
    assert (volume.state, volume.capacity) == ("ready", 24 * MIB)
    assert (snapshot.state, snapshot.capacity, snapshot.volume) == ("ready", 24 * MIB, volume.id)


@opens("volumes", since="0.4.0")
def test_a_pool_knows_the_claim_of_its_volume(stored):
    with open_pool(stored, "hostpath", HostPathPool) as ledger:
        record = ClaimRecord.from_fields(ledger.claims.get(handle_of(stored, "files")).claim)
    assert (record.state, record.namespace, record.claim, record.storage_class) == ("current", "default", "files", "plain")

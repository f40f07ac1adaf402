"""Orphaned volumes: reported only if a driver lists them repeatedly without a PersistentVolume."""

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.csi_sidecars.orphaned_volumes import OrphanedVolumes
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver


class Listing:
    """A driver that lists its volumes one a page."""

    def __init__(self, *volumes):
        self.volumes, self.broken = list(volumes), False

    async def call(self, rpc, max_entries, starting_token):
        if self.broken:
            raise CsiError(rpc, "UNAVAILABLE", "as asked")
        at = int(starting_token or 0)
        entries = [csi.ListVolumesResponse.Entry(volume=csi.Volume(volume_id=v)) for v in self.volumes[at : at + 1]]
        return csi.ListVolumesResponse(entries=entries, next_token=str(at + 1) if at + 1 < len(self.volumes) else "")


class Known:
    """PersistentVolumes, some of them of no driver or of another one, whose handles may be the same."""

    def __init__(self, *handles):
        others = {"other": {"spec": {"csi": {"driver": "e", "volumeHandle": "lost"}}}, "local": {"spec": {"local": {"path": "/"}}}}
        self.items = {h: {"spec": {"csi": {"driver": "d", "volumeHandle": h}}} for h in handles} | others


@pytest.fixture
def listing():
    return Listing("bound", "lost", "also-lost")


async def test_an_orphaned_volume_is_reported_when_listed_twice(listing):
    orphans, driver = OrphanedVolumes(None, None, Known("bound")), Driver("d", listing, "n", {}, 0)
    assert await orphans.look(driver) == frozenset(), "it may be one that is just being made"
    listing.volumes.append("new")
    assert await orphans.look(driver) == {"lost", "also-lost"}
    listing.volumes.remove("lost")
    assert await orphans.look(driver) == {"also-lost", "new"}


async def test_a_driver_that_does_not_answer_has_no_orphans_and_loses_none(listing):
    orphans, driver = OrphanedVolumes(None, None, Known("bound")), Driver("d", listing, "n", {}, 0)
    await orphans.look(driver)
    listing.broken = True
    assert await orphans.look(driver) == frozenset()
    listing.broken = False
    assert await orphans.look(driver) == {"lost", "also-lost"}

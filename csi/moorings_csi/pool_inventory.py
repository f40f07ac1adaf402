"""The Inventory service of a pool. It takes no volume locks, which would make a pod's first mount fail and wait."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from moorings_core.base.component_helpers.claim_records import BLOCK, ClaimRecord
from moorings_core.base.protos import csi_pb2 as csi

from . import inventory
from .ephemeral import INLINE
from .errors import DamagedRecord
from .ledger import Ledger, exclusive
from .records import VolumeClaim, VolumeRecord
from .volume_locks import VolumeLocks
from .volumes import Volumes


class PoolInventory:
    """Keeps the claims of a pool's volumes, and lists both."""

    def __init__(self, ledger: Ledger, volumes: Volumes, locks: VolumeLocks, topology: csi.Topology) -> None:
        self._ledger = ledger
        self._volumes = volumes
        self._locks = locks
        self._topology = topology

    async def RecordClaim(self, request: csi.ControllerModifyVolumeRequest) -> csi.ControllerModifyVolumeResponse:
        """Replace the record of a volume's claim."""
        await self._locks.run(partial(self._record, request.volume_id, inventory.claim_of(request)))
        return csi.ControllerModifyVolumeResponse()

    async def ScanVolumes(self, request: csi.CreateVolumeRequest) -> csi.ListVolumesResponse:
        """List the volumes whose data exists."""
        return csi.ListVolumesResponse(entries=await self._locks.run(partial(self._scan, dict(request.parameters))))

    @exclusive
    def _record(self, volume_id: str, claim: Mapping[str, str]) -> None:
        with self._ledger.claims_lock:
            record = self._volumes.get(volume_id)
            if self._ledger.manager:
                self._ledger.manager.describe(record, claim)
            elif self._claim(volume_id) != claim:
                self._ledger.claims.put(VolumeClaim(volume_id, claim))

    @exclusive
    def _scan(self, parameters: Mapping[str, str]) -> list[csi.ListVolumesResponse.Entry]:
        journal = self._ledger.volumes
        if self._ledger.manager:
            claims = self._ledger.manager.rediscover(parameters, journal)
        else:
            records = self._volumes.list()
            stored = self._volumes.stored()
            claims = {record.id: self._claim(record.id) for record in records if record.data in stored}
        if journal.damaged:
            raise DamagedRecord(f"the record of {min(journal.damaged)} in the pool's meta/volumes can't be read: see the agent's log")
        persistent = [record for record in self._volumes.list() if record.id in claims and not record.name.startswith(INLINE)]
        return [inventory.entry(self._volume(record), claims[record.id], record.created) for record in persistent]

    def _claim(self, volume_id: str) -> Mapping[str, str]:
        try:
            stored = self._ledger.claims.get(volume_id)
        except DamagedRecord:
            return {}
        return stored.claim if stored else {}

    def _volume(self, record: VolumeRecord) -> csi.Volume:
        known = ClaimRecord(volume=record.name, format=BLOCK if record.block else "")
        return csi.Volume(
            volume_id=record.id, capacity_bytes=record.capacity, accessible_topology=[self._topology], volume_context=known.to_fields()
        )

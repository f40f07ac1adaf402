"""A volume as a driver has listed it, and the PersistentVolume that adopts it. Pure."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.claim_records import BLOCK, CREATED, LUKS, ClaimRecord, VolumeState
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.csi_sidecars.create_volume import node_affinity
from moorings_core.kubernetes.csi_sidecars.quantities import quantity
from moorings_core.kubernetes.csi_sidecars.reclaimer import PROVISIONED_BY
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, name_of


@dataclass(frozen=True)
class FoundVolume:
    """An entry of a scan, with the StorageClasses through which it was found."""

    driver: str
    entry: csi.ListVolumesResponse.Entry
    classes: Sequence[Object]
    cluster: str
    is_shared: bool

    @cached_property
    def record(self) -> ClaimRecord:
        """What the storage says of it."""
        return ClaimRecord.from_fields(self.entry.volume.volume_context)

    @property
    def state(self) -> str:
        """Its `VolumeState`. Another cluster may still be using a volume in shared storage."""
        if self.is_shared and self.record.cluster not in ("", self.cluster):
            return VolumeState.FOREIGN.value
        return self.record.state

    @property
    def name(self) -> str:
        """The name of its PersistentVolume."""
        digest = hashlib.sha256(f"{self.driver} {self.entry.volume.volume_id}".encode()).hexdigest()
        return self.record.volume or f"found-{digest[:20]}"

    def report(self) -> Object:
        """Return it as the command prints it."""
        created = self.entry.volume.volume_context.get(CREATED)
        return {
            "driver": self.driver,
            "handle": self.entry.volume.volume_id,
            "namespace": self.record.namespace,
            "claim": self.record.claim,
            "class": self.record.storage_class,
            "cluster": self.record.cluster,
            "state": self.state,
            "created": timestamps.unix_stamp(int(created)) if created else "",
            "attachedTo": list(self.entry.status.published_node_ids),
            "persistentVolume": self._manifest(),
        }

    def _manifest(self) -> Object:
        claim = self._claim()
        spec: Object = {
            "capacity": {"storage": quantity(self.entry.volume.capacity_bytes)},
            "accessModes": self.record.access_modes,
            "volumeMode": "Block" if self.record.format == BLOCK else "Filesystem",
            "persistentVolumeReclaimPolicy": "Retain",
            "storageClassName": self.record.storage_class,
            "mountOptions": list(self._storage_class.get("mountOptions") or ()),
            "csi": self._source(),
            "claimRef": {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": claim.namespace, "name": claim.name},
        }
        spec |= node_affinity(self.entry.volume)
        annotations = {PROVISIONED_BY: self.driver}
        annotations |= csi_secrets.deletion_annotations("PersistentVolume", self._secret(csi_secrets.PROVISIONER))
        return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": self.name, "annotations": annotations}, "spec": spec}

    def _claim(self) -> Key:
        """A volume without a claimRef would go to any pending claim, so the others are reserved for a claim of their own name."""
        if self.state == VolumeState.CURRENT:
            return Key(self.record.namespace, self.record.claim)
        return Key(self.record.namespace or "default", self.name)

    def _source(self) -> Object:
        source: Object = {"driver": self.driver, "volumeHandle": self.entry.volume.volume_id}
        if self.record.format not in ("", BLOCK):
            source["fsType"] = self.record.format
        if self.record.luks:
            source["volumeAttributes"] = {LUKS: self.record.luks}
        for kind, field in csi_secrets.OF_VOLUMES.items():
            if secret := self._secret(kind):
                source[field] = {"namespace": secret.namespace, "name": secret.name}
        return source

    @cached_property
    def _storage_class(self) -> Object:
        """Its own class may be gone, or have another driver by now."""
        return min(self.classes, key=lambda each: name_of(each) != self.record.storage_class, default={})

    def _secret(self, kind: str) -> Key | None:
        recorded = Key(self.record.secret_namespace, self.record.secret_name) if self.record.secret_name else None
        if kind == "node-stage" and self.record.state != VolumeState.UNRECORDED:
            return recorded  # the class may name another passphrase by now
        variables = {"pv.name": self.name, "pvc.name": self.record.claim, "pvc.namespace": self.record.namespace}
        try:
            return csi_secrets.reference(kind, self._storage_class.get("parameters") or {}, variables)
        except ValueError:
            return recorded

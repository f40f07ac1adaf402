"""Keeps each volume's record in the storage (`component_helpers.claim_records`) equal to its PersistentVolume and claim."""

from weakref import WeakSet

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.claim_records import ACCESS_MODES, BLOCK, LUKS, ClaimRecord, VolumeState
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import INCOMING, awaits_data, move_of, role_of
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import NAMESPACES
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, is_deleting, name_of, status_of, uid_of

from .driver_assignment import Assignment

AT_ONCE = 2
"""A start visits every volume, which must not crowd out the calls that pods wait for"""


class ClaimRecorder:
    """Records the claims of the volumes that this process answers for."""

    def __init__(self, client: Client, assignment: Assignment, claims: Informer, volumes: Informer) -> None:
        self._client = client
        self._assignment = assignment
        self._claims = claims
        self._volumes = volumes
        self._cluster = ""
        self._recorded: dict[str, ClaimRecord] = {}
        self._unsupported: WeakSet[CsiClient] = WeakSet()
        self.work: KeyedWorker[str] = KeyedWorker("record claim", self._record, at_once=AT_ONCE, patient=True)

    def listen(self) -> None:
        """Work on what changes."""
        self._volumes.on_change(self._volume_changed)
        self._claims.on_change(self._claim_changed)

    def enqueue_all(self) -> None:
        """Work on everything that is there: another agent may have led meanwhile."""
        self._recorded.clear()
        for key in self._volumes.items:
            self.work.add(key.name, mended=True)

    def _volume_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            self.work.add(name_of(new))
        elif old is not None:
            self._recorded.pop(name_of(old), None)

    def _claim_changed(self, old: Object | None, new: Object | None) -> None:
        for claim in filter(None, (old, new)):
            if name := claim["spec"].get("volumeName"):
                self.work.add(name)

    async def _record(self, name: str) -> None:
        volume = self._volumes.get(name)
        if volume is None or not (reference := volume["spec"].get("claimRef")):
            return
        driver = self._assignment.answers_for(volume)
        if driver is None or driver.client in self._unsupported:
            return
        state = state_of(volume, self._claims.get(reference.get("name", ""), reference.get("namespace", "")))
        if state is None:
            return
        self._cluster = self._cluster or uid_of(await self._client.get(NAMESPACES, "kube-system"))
        record = record_of(volume, state, self._cluster)
        if self._recorded.get(name) != record:
            self._recorded.pop(name, None)  # a call that fails may have had its effect
            await self._send(driver, volume, record)
            self._recorded[name] = record

    async def _send(self, driver: Driver, volume: Object, record: ClaimRecord) -> None:
        try:
            credentials = await secrets.read(self._client, csi_secrets.for_deletion("PersistentVolume", volume))
        except NotFound:
            credentials = {}  # most drivers need none
        handle = volume["spec"]["csi"]["volumeHandle"]
        try:
            await driver.client.call("RecordClaim", volume_id=handle, mutable_parameters=record.to_fields(), secrets=credentials)
        except CsiError as error:
            if error.code == "UNIMPLEMENTED":
                self._unsupported.add(driver.client)
            elif error.code != "NOT_FOUND":
                raise


def state_of(volume: Object, claim: Object | None) -> VolumeState | None:
    """Return what a volume is to the claim that it names; None if its record is to stay, as before it is bound or deleted."""
    spec = volume["spec"]
    is_released = status_of(volume).get("phase") == "Released"
    if is_released and (spec.get("persistentVolumeReclaimPolicy") == "Delete" or is_deleting(volume)):
        return None
    if claim is not None and uid_of(claim) == spec["claimRef"].get("uid") and claim["spec"].get("volumeName") == name_of(volume):
        return VolumeState.TEMPORARY if move_of(claim) or awaits_data(claim) else VolumeState.CURRENT
    if role_of(volume) == INCOMING:
        return VolumeState.TEMPORARY
    if role_of(volume):
        return VolumeState.FORMER
    return VolumeState.RELEASED if is_released else None


def record_of(volume: Object, state: VolumeState, cluster: str) -> ClaimRecord:
    """Return the record of a PersistentVolume that names a claim."""
    spec = volume["spec"]
    source = spec["csi"]
    secret = csi_secrets.of_volume(volume, "nodeStageSecretRef") or Key("", "")
    return ClaimRecord(
        state=state.value,
        namespace=spec["claimRef"].get("namespace", ""),
        claim=spec["claimRef"].get("name", ""),
        storage_class=class_of(volume),
        cluster=cluster,
        volume=name_of(volume),
        modes=".".join(ACCESS_MODES[mode] for mode in spec["accessModes"]),
        format=BLOCK if spec.get("volumeMode") == "Block" else source.get("fsType", ""),
        luks=(source.get("volumeAttributes") or {}).get(LUKS, ""),
        secret_namespace=secret.namespace,
        secret_name=secret.name,
    )

"""The external-provisioner: creates the volumes of claims with the driver on this node.

A node's own driver is reached only here, so each agent provisions for the claims whose chosen node it is (upstream's node
deployment). A finalizer on the claim is written before CreateVolume and removed once the PersistentVolume exists, or once the
volume of a claim deleted meanwhile is deleted again: no crash in between can leak a volume. What a driver refuses is tried again with
back-off, whoever chooses a node for it meanwhile.
Source: CSI CreateVolume; external-provisioner's annotations, finalizers and final errors (checkError).
"""

import json
from typing import Any

from moorings_core.base.component_helpers import class_secrets, csi_secrets
from moorings_core.base.component_helpers.storage_class import MADE_WITH, allows_topology, class_of
from moorings_core.base.component_helpers.volume_marks import awaits_data, filler_of
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import MAX_BACKOFF, KeyedWorker
from moorings_core.client.lookup import find
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_ATTRIBUTES_CLASSES
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, Forbidden, NotFound
from moorings_core.ports.objects import (
    Key,
    Object,
    annotations_of,
    finalizers_of,
    key_of,
    name_of,
    namespace_of,
    resource_version_of,
    uid_of,
)

from . import class_parameters
from .create_volume import create_volume_request, persistent_volume, secret_references
from .data_sources import SELECTED_NODE, DataSources, ForeignSnapshot, SourceNotReady, chosen_node, is_sought, wait_for
from .driver_assignment import Assignment
from .finalizers import has, set_finalizers, without
from .retry_triggers import is_retry_triggered

log = get_logger(__name__)
INTENT = "provisioning.moorings.dev/volume"
PROVISIONER = "volume.kubernetes.io/storage-provisioner"
BY_CLASS = "class"
DRIVER_WAIT = 1.0
MAX_REFUSED_DELAY = 300.0
"""The longest back-off, in seconds, where the arguments are what is refused: as external-provisioner's retry-interval-max"""


class Provisioner:
    """Makes the volumes of the drivers registered on this node."""

    def __init__(self, client: Client, reach: Assignment, sources: DataSources, node: str, events: EventRecorder) -> None:
        self._client, self._assignment, self._sources, self._node, self._events = client, reach, sources, node, events
        self.claims = Informer(client, PERSISTENT_VOLUME_CLAIMS)
        self.volumes = Informer(client, PERSISTENT_VOLUMES)
        self.classes = Informer(client, STORAGE_CLASSES)
        self.work: KeyedWorker[Key] = KeyedWorker("provision", self._claim, patient=True, most=_longest_wait)

    def listen(self) -> None:
        """Work on what changes."""
        self.claims.add_index(BY_CLASS, lambda claim: (class_of(claim),) if self._concerns_us(claim) else ())
        self.claims.on_change(self._changed)
        self.classes.on_change(self._class_changed)

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        for claim in self.claims.items:
            self.work.add(claim, mended=True)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and self._concerns_us(new):
            self.work.add(key_of(new), mended=is_retry_triggered(old, new))

    def _class_changed(self, old: Object | None, new: Object | None) -> None:
        """A class that is made again, with other parameters, is how refused claims are mended."""
        for claim in self.claims.by_index(BY_CLASS, name_of(new)) if new is not None else ():
            self.work.add(key_of(claim), mended=True)

    async def _claim(self, key: Key) -> float | None:
        try:
            return await self._claim_as_seen(key)
        except Conflict:
            return None  # the version that was in the way is on its way here, and brings the key back at once

    async def _claim_as_seen(self, key: Key) -> float | None:
        claim = self.claims.get(key.name, key.namespace)
        if claim is None or not self._concerns_us(claim):
            return None
        storage_class = self._class_of(claim)
        if storage_class is None:
            return None
        driver = self._assignment.driver(storage_class["provisioner"])
        if driver is None or not driver.provisions:
            return DRIVER_WAIT if self._is_mine(claim) else None
        bound = claim.get("status", {}).get("phase", "Pending") != "Pending"  # the binder's last write: before it, ours would be in its way
        if has(claim, INTENT) and ("deletionTimestamp" in claim["metadata"] or bound):
            if chosen_node(claim) or self._assignment.leads(driver):
                await self._settle(claim, storage_class, driver)
        elif not claim["spec"].get("volumeName") and "deletionTimestamp" not in claim["metadata"]:
            if awaits_data(claim) and not filler_of(claim):
                return None
            return await self._provision(claim, storage_class, driver)
        return None

    def _class_of(self, claim: Object) -> Object | None:
        """Return a claim's class; of one that is deleted, what is needed to end what was begun by it."""
        found = self.classes.get(class_of(claim))
        provisioner = annotations_of(claim).get(PROVISIONER)
        if found is None and provisioner and has(claim, INTENT):
            return {"provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer"}
        return found

    def _concerns_us(self, claim: Object) -> bool:
        """Whether a claim has this node or none yet, or has a source that may be here: for nearly all others nothing is to be done."""
        if claim["spec"].get("volumeName") and not has(claim, INTENT):
            return False
        return chosen_node(claim) in ("", self._node) or is_sought(claim)

    def _is_mine(self, claim: Object) -> bool:
        return chosen_node(claim) == self._node and not claim["spec"].get("volumeName")

    async def _provision(self, claim: Object, storage_class: Object, driver: Driver) -> float | None:
        if not self._is_mine(claim):
            return await self._choose(claim, storage_class, driver)
        name = f"pvc-{uid_of(claim)}"
        if self.volumes.get(name) is not None or (has(claim, INTENT) and await self._exists(name)):
            return None  # the binder has the next word
        if "metadata" not in storage_class:
            return None  # the class is gone, and nothing is begun without it
        if claim["spec"].get("selector"):
            self._events.event(claim, "Warning", "ProvisioningFailed", "claim Selector is not supported")
            await self._give_back(claim)
            return None
        if not has(claim, INTENT):
            claim = await set_finalizers(self._client, PERSISTENT_VOLUME_CLAIMS, claim, [*finalizers_of(claim), INTENT])
        named = f"{namespace_of(claim)}/{name_of(claim)}"
        self._events.event(claim, "Normal", "Provisioning", f'External provisioner is provisioning volume for claim "{named}"')
        try:
            answer = await driver.client.call("CreateVolume", **await self._request(claim, storage_class, driver))
        except SourceNotReady as error:
            self._events.event(claim, "Warning", "ProvisioningFailed", str(error))
            return wait_for(claim)
        except CsiError as error:
            self._events.event(claim, "Warning", "ProvisioningFailed", f"{_failed_by(storage_class)}: {error}")
            if error.final or (error.code == "NOT_FOUND" and claim["spec"].get("dataSource")):
                await self._give_back(claim)
            raise
        volume = persistent_volume(claim, storage_class, driver, answer.volume)
        try:
            await self._create_noted(volume, storage_class)
        except AlreadyExists:
            return None
        self._events.event(claim, "Normal", "ProvisioningSucceeded", f"Successfully provisioned volume {name_of(volume)}")
        return None

    async def _create_noted(self, volume: Object, storage_class: Object) -> None:
        """Create a volume with a note of its class parameters, unless the server is of a release that lets no node write one."""
        note = {MADE_WITH: json.dumps(storage_class.get("parameters") or {}, sort_keys=True)}
        metadata = volume["metadata"] | {"annotations": volume["metadata"]["annotations"] | note}
        try:
            await self._client.create(PERSISTENT_VOLUMES, volume | {"metadata": metadata})
        except Forbidden as error:
            if MADE_WITH not in str(error):
                raise
            await self._client.create(PERSISTENT_VOLUMES, volume)

    async def _choose(self, claim: Object, storage_class: Object, driver: Driver) -> float | None:
        """Take a claim that waits for no pod, or tell the scheduler where its source is; a source that is not ready is asked for again."""
        immediate = storage_class.get("volumeBindingMode", "Immediate") == "Immediate"
        if immediate and not is_to_be_made(claim, storage_class):
            return None
        if immediate and (chosen_node(claim) or not allows_topology(storage_class.get("allowedTopologies") or (), driver.topology)):
            return None
        if not self._assignment.leads(driver) or not (immediate or (driver.topology and is_sought(claim))):
            return None
        try:
            here = await self._sources.is_here(claim, driver)
        except SourceNotReady as error:
            return self._wait_for_source(claim, error)
        if here and immediate:
            await self._take(claim)
        elif here:
            await self._sources.say_where(claim, driver)
        return None

    def _wait_for_source(self, claim: Object, error: SourceNotReady) -> float:
        if isinstance(error, ForeignSnapshot):
            self._events.event(claim, "Warning", "ProvisioningFailed", str(error))
        return wait_for(claim)

    async def _request(self, claim: Object, storage_class: Object, driver: Driver) -> dict[str, Any]:
        """Return the fields of CreateVolume. Raises SourceNotReady, ApiError."""
        try:
            class_parameters.check(storage_class.get("parameters") or {})
        except ValueError as error:
            raise SourceNotReady(str(error)) from error
        fields = create_volume_request(claim, storage_class, driver)
        source = await self._sources.content(claim, driver)
        if source is not None:
            fields["volume_content_source"] = source
        attributes = claim["spec"].get("volumeAttributesClassName")
        if attributes and "MODIFY_VOLUME" in driver.controller:
            found = await self._client.get(VOLUME_ATTRIBUTES_CLASSES, attributes)
            fields["mutable_parameters"] = found.get("parameters") or {}
        try:
            secret_references(claim, storage_class)  # what is wrong with one of them is reported before anything is made
            fields["secrets"] = await self._secrets(claim, storage_class)
        except (ValueError, ApiError) as error:
            raise SourceNotReady(f"failed to get the driver's secret: {error}") from error
        return fields

    async def _secrets(self, claim: Object, storage_class: Object) -> dict[str, str]:
        """Return the driver's secret for making and deleting. Raises ValueError, ApiError."""
        secret = csi_secrets.of_claim(csi_secrets.PROVISIONER, storage_class.get("parameters") or {}, claim)
        try:
            return await secrets.read(self._client, secret)
        except NotFound as error:
            advice = class_secrets.missing_secret_advice(secret, storage_class) if secret else ""
            raise NotFound("; ".join(filter(None, (error.message, advice)))) from None

    async def _take(self, claim: Object) -> None:
        """Choose this node for a claim that waits for none; of several nodes that try, the API lets one win."""
        version = resource_version_of(claim)
        patch = {"metadata": {"annotations": {SELECTED_NODE: self._node}, "resourceVersion": version}}
        await self._client.patch(PERSISTENT_VOLUME_CLAIMS, *_name(claim), patch)

    async def _give_back(self, claim: Object) -> None:
        """Nothing was made: let the scheduler choose another node."""
        claim = await self._client.get(PERSISTENT_VOLUME_CLAIMS, *_name(claim))
        rest = [f for f in finalizers_of(claim) if f != INTENT]
        version = resource_version_of(claim)
        metadata = {"annotations": {SELECTED_NODE: None}, "finalizers": rest, "resourceVersion": version}
        await self._client.patch(PERSISTENT_VOLUME_CLAIMS, *_name(claim), {"metadata": metadata})

    async def _settle(self, claim: Object, storage_class: Object, driver: Driver) -> None:
        """End an intent: the volume exists as an object, or the claim is going and so must be what was made for it."""
        name = f"pvc-{uid_of(claim)}"
        # Users can write the finalizer, and the first volume of a bound claim may be retained, also after a move to another one.
        was_bound = bool(claim["spec"].get("volumeName"))
        if "deletionTimestamp" in claim["metadata"] and not was_bound and not await self._exists(name):
            await self._unmake(claim, storage_class, driver)
        await set_finalizers(self._client, PERSISTENT_VOLUME_CLAIMS, claim, without(claim, INTENT))

    async def _unmake(self, claim: Object, storage_class: Object, driver: Driver) -> None:
        """Delete what may have been made for a claim: the same call again tells its id. What the driver refuses to make was not made.

        The call is the same as far as what it was made of is still there: source, attributes and secret may be deleted by now, and the
        volume with that name exists all the same. Raises CsiError, ApiError, after which it is not known whether there is one.
        """
        asked = create_volume_request(claim, storage_class, driver)
        try:
            asked["secrets"] = await self._secrets(claim, storage_class)
        except (ValueError, NotFound):
            asked["secrets"] = {}
        try:
            asked |= await self._request(claim, storage_class, driver)
        except (SourceNotReady, NotFound) as error:
            log.info("CreateVolume repeated without its source", claim=str(key_of(claim)), error=str(error))
        try:
            made = await driver.client.call("CreateVolume", **asked)
        except CsiError as error:
            if error.code == "ALREADY_EXISTS":
                text = f"the driver still has a volume {asked['name']} with different properties: {error}"
                self._events.event(claim, "Warning", "VolumeFailedDelete", text)
            if error.final or error.code in ("NOT_FOUND", "FAILED_PRECONDITION"):
                return
            self._events.event(claim, "Warning", "VolumeFailedDelete", f"waiting until the driver can tell if it created a volume: {error}")
            raise
        await driver.client.call("DeleteVolume", volume_id=made.volume.volume_id, secrets=asked["secrets"])

    async def _exists(self, volume: str) -> bool:
        return await find(self._client, PERSISTENT_VOLUMES, volume) is not None


def is_to_be_made(claim: Object, storage_class: Object) -> bool:
    """Whether the binder has found no existing volume for a claim: it names the provisioner then."""
    return bool(annotations_of(claim).get(PROVISIONER) == storage_class["provisioner"])


def _failed_by(storage_class: Object) -> str:
    return f'failed to provision volume with StorageClass "{name_of(storage_class)}"'


def _longest_wait(error: Exception) -> float:
    """Return the longest back-off after an error: another size, class or source is asked for by people, room comes back by itself."""
    lasting = isinstance(error, CsiError) and error.final and error.code != "RESOURCE_EXHAUSTED"
    return MAX_REFUSED_DELAY if lasting else MAX_BACKOFF


def _name(obj: Object) -> tuple[str, str]:
    return name_of(obj), namespace_of(obj)

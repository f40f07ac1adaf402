"""The external-provisioner for a driver whose controller runs in the server: it makes the volumes of all nodes.

A claim's place is the topology of its selected node. It is written on the claim before the first CreateVolume, because a repetition has to
be the same request, also after that node has gone. Source: external-provisioner, GenerateAccessibilityRequirements with --strict-topology.
"""

import json
import random
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from moorings_core.base.component_helpers.storage_class import allows_topology
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CSI_NODES, NODES, PERSISTENT_VOLUME_CLAIMS
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.disks import INSTANCE_TYPE
from moorings_core.ports.objects import Object, labels_of
from moorings_core.ports.simulation import REAL_NODES

from .data_sources import SELECTED_NODE, DataSources, SourceNotReady, chosen_node, is_sought, wait_for
from .driver_assignment import Assignment
from .external_provisioner import INTENT, Provisioner, is_to_be_made
from .finalizers import has

PLACE = "storage.moorings.dev/provisioned-in"
"""Annotation of a claim: the topology of its CreateVolume request, as JSON"""
Topology = Mapping[str, str]


class CentralProvisioner(Provisioner):
    """Makes the volumes of one driver, for whichever node."""

    def __init__(self, client: Client, assignment: Assignment, events: EventRecorder) -> None:
        super().__init__(client, assignment, DataSources(client), "", events)
        self.nodes = Informer(client, NODES, labels=REAL_NODES)
        self.csi_nodes = Informer(client, CSI_NODES)

    def listen(self) -> None:
        """Work on what changes. A node that registers the driver may be the one that claims wait for."""
        super().listen()
        self.csi_nodes.on_change(lambda old, new: self._retry_pending())

    def _retry_pending(self) -> None:
        for storage_class in self.classes.items.values():
            if self._assignment.driver(storage_class["provisioner"]):
                self._class_changed(None, storage_class)

    def _concerns_us(self, claim: Object) -> bool:
        return not claim["spec"].get("volumeName") or has(claim, INTENT)

    def _is_mine(self, claim: Object) -> bool:
        provisioner = (self._class_of(claim) or {}).get("provisioner", "")
        return bool(_has_place(claim) and self._assignment.driver(provisioner)) and not claim["spec"].get("volumeName")

    async def _provision(self, claim: Object, storage_class: Object, driver: Driver) -> float | None:
        if not has(claim, INTENT) and _is_clone(claim) and is_sought(claim) and not _is_immediate(storage_class):
            try:
                if places := await self._places_with_source(claim, storage_class, driver):
                    await self._sources.say_where(claim, replace(driver, topology=places[0][1]))
                    return None  # the new version brings the claim back
            except SourceNotReady:
                if not chosen_node(claim):
                    return wait_for(claim)
        if not _has_place(claim):
            return await self._choose(claim, storage_class, driver)
        topology = self._place(claim, driver)
        if topology is None:
            await self._without_place(claim, driver)
            return wait_for(claim)
        if not has(claim, INTENT) and _recorded(claim) != topology:
            claim = await self._annotate(claim, {PLACE: json.dumps(topology, sort_keys=True)})
        return await super()._provision(claim, storage_class, replace(driver, topology=topology))

    async def _request(self, claim: Object, storage_class: Object, driver: Driver) -> dict[str, Any]:
        """Add the selected node's machine type, on which the default type of a cloud's disk may depend."""
        fields = await super()._request(claim, storage_class, driver)
        labels = labels_of(self.nodes.get(chosen_node(claim)) or {"metadata": {}})
        if driver.topology and (instance_type := labels.get("node.kubernetes.io/instance-type")):
            fields["parameters"][INSTANCE_TYPE] = instance_type
        return fields

    async def _without_place(self, claim: Object, driver: Driver) -> None:
        node = chosen_node(claim)
        if self.nodes.get(node) is None:
            await self._annotate(claim, {SELECTED_NODE: None})
        else:
            self._events.event(claim, "Normal", "WaitingForDriver", f"{driver.name} has not registered on node {node} yet", every=60)

    async def _choose(self, claim: Object, storage_class: Object, driver: Driver) -> float | None:
        """Select a node for a claim that waits for no pod: at random, so that the next attempt may get another zone."""
        if not _is_immediate(storage_class) or not is_to_be_made(claim, storage_class):
            return None
        try:
            places = await self._places_with_source(claim, storage_class, driver)
        except SourceNotReady as error:
            return self._wait_for_source(claim, error)
        if places:
            await self._annotate(claim, {SELECTED_NODE: random.choice(places)[0]})
            return None
        text = f"no node with {driver.name} is in a topology that the class and the claim's source allow"
        self._events.event(claim, "Warning", "ProvisioningFailed", text, every=60)
        return wait_for(claim)

    async def _unmake(self, claim: Object, storage_class: Object, driver: Driver) -> None:
        await super()._unmake(claim, storage_class, replace(driver, topology=self._place(claim, driver) or {}))

    def _place(self, claim: Object, driver: Driver) -> Topology | None:
        """Return where a claim's volume is made; None if its node does not tell. An intent without a record is one of an agent."""
        if has(claim, INTENT) and (recorded := _recorded(claim)) is not None:
            return recorded
        return self._topology(chosen_node(claim), driver)

    def _topology(self, name: str, driver: Driver) -> Topology | None:
        node = self.nodes.get(name)
        entries = (self.csi_nodes.get(name) or {"spec": {}})["spec"].get("drivers") or ()
        entry = next((entry for entry in entries if entry["name"] == driver.name), None)
        if node is None or entry is None:
            return None
        labels = labels_of(node)
        keys = entry.get("topologyKeys") or ()
        return {key: labels[key] for key in keys} if all(key in labels for key in keys) else None

    def _places(self, driver: Driver) -> Iterator[tuple[str, Topology]]:
        """Yield each topology once, with one of its nodes."""
        seen = set()
        for key in self.csi_nodes.items:
            topology = self._topology(key.name, driver)
            if topology is not None and (segments := frozenset(topology.items())) not in seen:
                seen.add(segments)
                yield key.name, topology

    async def _places_with_source(self, claim: Object, storage_class: Object, driver: Driver) -> list[tuple[str, Topology]]:
        """Raises SourceNotReady, CsiError, ApiError."""
        terms = storage_class.get("allowedTopologies") or ()
        allowed = [(node, topology) for node, topology in self._places(driver) if allows_topology(terms, topology)]
        return [place for place in allowed if await self._sources.is_here(claim, replace(driver, topology=place[1]))]

    async def _annotate(self, claim: Object, annotations: Mapping[str, str | None]) -> Object:
        metadata = claim["metadata"]
        patch = {"metadata": {"annotations": annotations, "resourceVersion": metadata["resourceVersion"]}}
        return await self._client.patch(PERSISTENT_VOLUME_CLAIMS, metadata["name"], metadata["namespace"], patch)


def _has_place(claim: Object) -> bool:
    """A volume that was begun is finished even without a selected node: a controller takes a node that has gone off its claims."""
    is_begun = has(claim, INTENT) and _recorded(claim) is not None
    return is_begun or bool(chosen_node(claim))


def _recorded(claim: Object) -> Topology | None:
    """Users can write the annotation: one that is no topology counts as absent."""
    try:
        return {str(key): str(value) for key, value in json.loads(claim["metadata"]["annotations"][PLACE]).items()}
    except (KeyError, ValueError, AttributeError, RecursionError):
        return None


def _is_immediate(storage_class: Object) -> bool:
    return bool(storage_class.get("volumeBindingMode", "Immediate") == "Immediate")


def _is_clone(claim: Object) -> bool:
    """Only a clone is tied to its source's place: the snapshots of such a driver belong to no node."""
    spec = claim["spec"]
    return (spec.get("dataSource") or spec.get("dataSourceRef") or {}).get("kind") == "PersistentVolumeClaim"

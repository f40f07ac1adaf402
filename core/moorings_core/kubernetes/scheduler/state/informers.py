"""The scheduler's informers: the caches of everything that it reads from the API, with their indexes."""

from collections.abc import Mapping, Sequence

from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    CSI_STORAGE_CAPACITIES,
    NAMESPACES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    POD_DISRUPTION_BUDGETS,
    PODS,
    SERVICES,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
)
from moorings_core.ports.objects import Key, Object, labels_of

from .default_selector import CONTROLLERS
from .listers import Lister, ListerOf


class SchedulerInformers:
    """One informer for each resource."""

    def __init__(self, lister: ListerOf) -> None:
        self.pods, self.nodes = lister(PODS), lister(NODES)
        self.claims, self.volumes = lister(PERSISTENT_VOLUME_CLAIMS), lister(PERSISTENT_VOLUMES)
        self.storage_classes, self.csi_drivers = lister(STORAGE_CLASSES), lister(CSI_DRIVERS)
        self.capacities, self.csi_nodes = lister(CSI_STORAGE_CAPACITIES), lister(CSI_NODES)
        self.attachments = lister(VOLUME_ATTACHMENTS)
        self.budgets, self.namespaces = lister(POD_DISRUPTION_BUDGETS), lister(NAMESPACES)
        self.services = lister(SERVICES)
        self.controllers = {resource: lister(resource) for resource in CONTROLLERS}
        self.attachments.add_index("node", lambda attachment: (attachment["spec"]["nodeName"],))
        self.volumes.add_index("claim", lambda volume: filter(None, (claim_reference(volume),)))

    @property
    def of_volumes(self) -> Sequence[Lister]:
        """Those that decide where a pod's claims can be bound."""
        return self.claims, self.volumes, self.storage_classes, self.csi_drivers, self.capacities, self.csi_nodes

    def pod(self, key: Key) -> Object | None:
        """Return a pod, or None."""
        return self.pods.get(key.name, key.namespace)

    def namespace_labels(self, namespace: str) -> Mapping[str, str]:
        """Return the labels of a namespace; none if it is not known."""
        found = self.namespaces.get(namespace)
        return {} if found is None else labels_of(found)


def claim_reference(volume: Object) -> str:
    """Return "namespace/name" of the claim that a volume refers to, or ""."""
    reference = volume["spec"].get("claimRef")
    return f"{reference.get('namespace', '')}/{reference.get('name', '')}" if reference else ""

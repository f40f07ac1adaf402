"""An empty volume whose name has a cluster's name and UID. It is made first and deleted last, because volumes have no metadata."""

from __future__ import annotations

from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration, ResourceNotFound
from moorings_cloud.libvirt.connection import Hypervisor, Hypervisors
from moorings_cloud.libvirt.disk_copies import volume_xml
from moorings_cloud.libvirt.disk_names import encode


def marker_name(cluster: str, uid: str) -> str:
    """Return the name of the volume."""
    return f"moorings-cluster_{encode(cluster)}_{uid}"


def volume_names(hypervisor: Hypervisor, pool: str) -> list[str]:
    """Return the names of a storage pool's volumes. Raises InvalidConfiguration if there is no such pool."""
    try:
        return hypervisor.call(lambda connection: list(connection.storagePoolLookupByName(pool).listVolumes()))
    except ResourceNotFound:
        raise InvalidConfiguration(f"{hypervisor.name} has no storage pool {pool!r}: create it, or set cloud.parameters.pool") from None


def find_uid(hypervisors: Hypervisors, pool: str, cluster: str) -> str:
    """Return the UID of the cluster with a name, "" without one. Raises CloudError."""
    prefix = marker_name(cluster, "")
    names = [name for hypervisor in hypervisors for name in volume_names(hypervisor, pool)]
    uids = sorted({name.removeprefix(prefix) for name in names if name.startswith(prefix)})
    if len(uids) > 1:
        raise InvalidConfiguration(f"the hypervisors have several clusters named {cluster} ({', '.join(uids)}): choose another name")
    return uids[0] if uids else ""


def put(hypervisor: Hypervisor, pool: str, name: str) -> None:
    """Create the marker unless it exists."""
    if name not in volume_names(hypervisor, pool):
        hypervisor.call(lambda connection: connection.storagePoolLookupByName(pool).createXML(volume_xml(name, 0, "raw")), repeat=False)


def remove(hypervisor: Hypervisor, pool: str, name: str) -> None:
    """Delete the marker if it exists."""

    def delete(connection: Any) -> None:
        connection.storagePoolLookupByName(pool).storageVolLookupByName(name).delete()

    if name in volume_names(hypervisor, pool):
        hypervisor.call(delete, repeat=False)

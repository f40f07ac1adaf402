"""Which disks and snapshots a cluster may delete."""

from collections.abc import Mapping

from moorings_core.ports.disks import DiskRefused


def require_deletable(handle: str, tags: Mapping[str, str], owner_key: str, cluster: str) -> None:
    """Raise DiskRefused for what another cluster owns. Volumes taken over from a vendor's driver have no owner tag, and may be deleted."""
    owner = tags.get(owner_key)
    if owner and owner != cluster:
        raise DiskRefused(
            f"{handle} was not deleted: it belongs to the cluster {owner}. If it is this cluster's now, set its {owner_key} to {cluster}"
        )

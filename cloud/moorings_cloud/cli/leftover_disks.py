"""The disks and snapshots of a cluster that no longer exists. All functions block."""

from collections.abc import Callable, Iterator

from moorings_cloud.engine.model import Observed
from moorings_core.config import backends
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.disks import DiskError, Disks, Page

from .read_back import STILL_LISTED, still_listed

STACK = "storage"


def sweep_disks(config: ClusterConfig, cluster: str, *, delete: bool) -> tuple[list[Observed], dict[str, str]]:
    """Return what has the cluster's owner tag in the clouds of `storage`, and by resource why it was not deleted. Raises DiskError."""
    resources: dict[str, Observed] = {}
    errors: dict[str, str] = {}
    for entry in config.storage:
        if entry.backend in backends.installed("disks"):
            inherited = config.cloud.parameters if config.cloud.backend == entry.backend else {}
            disks = backends.disks(entry.backend, {**inherited, **entry.parameters, "cluster": cluster})
            owned = _owned(disks)
            resources |= owned
            errors |= _delete(disks, owned) if delete else {}
    return list(resources.values()), errors


def _owned(disks: Disks) -> dict[str, Observed]:
    resources = [*(_listed("snapshot", disks.snapshots) if "snapshots" in disks.features else ()), *_listed("disk", disks.list)]
    return {str(resource.key): resource for resource in resources}


def _listed(kind: str, read_page: Callable[[str, int], Page]) -> Iterator[Observed]:
    token = ""
    while True:
        items, token = read_page(token, 0)
        yield from (Observed(kind, item.id, STACK, {}, {"name": item.name}, created=getattr(item, "created", None)) for item in items)
        if not token:
            return


def _delete(disks: Disks, resources: dict[str, Observed]) -> dict[str, str]:
    errors = {}
    for key, resource in resources.items():
        try:
            (disks.delete if resource.type == "disk" else disks.delete_snapshot)(resource.name)
        except DiskError as error:
            errors[key] = str(error)
    return errors | dict.fromkeys(still_listed(resources.keys() - errors.keys(), lambda: _owned(disks)), STILL_LISTED)

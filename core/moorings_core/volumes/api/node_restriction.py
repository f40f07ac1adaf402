"""What a node may write to VolumeMoves and backup tasks."""

from moorings_core.kubernetes.api.access.node_view import MutableFields, NodeView
from moorings_core.ports.objects import Object, status_of


def move(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a VolumeMove."""
    status = status_of(old)
    own = tuple(part for side, part in (("source", "sender"), ("target", "receiver")) if (status.get(side) or {}).get("node") == view.node)
    if operation == "UPDATE" and own and MutableFields(status=own).covers(new, old):
        return ""
    return "may only update status.sender of VolumeMoves from the node, and status.receiver of those to it"


def backup_task(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a VolumeBackup, a VolumeRestore or a RepositoryRequest."""
    if operation == "UPDATE" and status_of(old).get("node") == view.node and MutableFields(status=("mover",)).covers(new, old):
        return ""
    return "may only update status.mover of the tasks that run on the node"

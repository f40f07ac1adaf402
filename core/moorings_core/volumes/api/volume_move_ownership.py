"""Admission plugin VolumeMoveOwnership: only the controller of VolumeMoves marks a pod, claim or snapshot as part of a move.

Agents exempt mover pods from deadlines, limits and eviction, and the controller finds and deletes its objects by these marks.
"""

from moorings_core.base.component_helpers.volume_marks import MOVE, is_mover, move_of, owning_moves
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.plugin import ClusterView, PluginStep
from moorings_core.ports.objects import Object

from .persistent_volume_claim_switch import CONTROLLERS

RESOURCES = (("", "pods"), ("", "persistentvolumeclaims"), ("snapshot.storage.k8s.io", "volumesnapshots"))


def check_marks(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to set or change the label and the owner of a move's objects. Raises Forbidden."""
    marks = _marks(a.new)
    is_controller = a.context.user.name == CONTROLLERS
    if a.old is None:
        # Workload controllers are the same user and copy labels from users' templates, but they name the workload as the owner.
        allowed = not marks or (is_controller and is_mover(a.new))
    else:
        previous = _marks(a.old)
        allowed = marks == previous or (marks < previous and (is_controller or not is_mover(a.old)))
    if not allowed:
        raise a.forbidden(f"the label {MOVE} and the owners of movers are set only by the controller of VolumeMoves and backups")


def _marks(obj: Object) -> set[tuple[str, str]]:
    """Owners count whatever their API group."""
    marks = {("owner", uid) for uid in owning_moves(obj)}
    return marks | {("label", uid)} if (uid := move_of(obj)) else marks


VALIDATE = tuple(PluginStep("VolumeMoveOwnership", check_marks, ("CREATE", "UPDATE"), resource, ("", "status")) for resource in RESOURCES)

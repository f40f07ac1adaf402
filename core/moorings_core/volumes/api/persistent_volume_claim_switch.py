"""Admission plugin PersistentVolumeClaimSwitch: only the controller of VolumeMoves holds a claim or gives it another volume."""

from moorings_core.base.component_helpers.volume_marks import HOLD, MOVED_FROM, is_switched
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.plugin import ClusterView, PluginStep
from moorings_core.ports.objects import annotation_of

CONTROLLERS = "system:kube-controller-manager"


def check_switch(cluster: ClusterView, a: Attributes) -> None:
    """Refuse the one change of spec.volumeName that validation lets pass to all other users, and the annotations of a move.

    A hold that was removed and put back would hide that pods could write after the final comparison. Removal alone is safe, because
    the switch needs the hold. New claims may have both annotations, as restored ones do: no running move names their UID.
    """
    if a.old is None or a.context.user.name == CONTROLLERS:
        return
    if is_switched(a.new, a.old):
        raise a.forbidden("spec.volumeName of a bound claim is changed only by a VolumeMove")
    for name in (HOLD, MOVED_FROM):
        if annotation_of(a.new, name) not in ("", annotation_of(a.old, name)):
            raise a.forbidden(f"the annotation {name} is set only by a VolumeMove: remove it from the manifest")


VALIDATE = (PluginStep("PersistentVolumeClaimSwitch", check_switch, ("UPDATE",), ("", "persistentvolumeclaims"), ("", "status")),)

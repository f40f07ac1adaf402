"""Events about claims and volumes, with upstream's reasons and messages, which alerts and users search for.

Source: upstream's pkg/controller/volume/persistentvolume/pv_controller.go, pkg/controller/volume/events and
pkg/controller/volume/expand.
"""

from collections.abc import Sequence

from moorings_core.kubernetes.controllers.framework import PendingEvent
from moorings_core.ports.objects import Object, name_of

SELECTOR = "claim Selector is not supported"
"""As external-provisioner says: a driver makes no volume with labels"""


def waits_for_consumer(claim: Object, pods: Sequence[str]) -> PendingEvent:
    """Say which pods a claim waits for; its class has volumes made, or bound, where a pod runs."""
    if not pods:
        return PendingEvent(claim, "Normal", "WaitForFirstConsumer", "waiting for first consumer to be created before binding")
    waited = f"pod {pods[0]}" if len(pods) == 1 else f"pods {','.join(pods)}"
    return PendingEvent(claim, "Normal", "WaitForPodScheduled", f"waiting for {waited} to be scheduled")


def no_volume(claim: Object) -> PendingEvent:
    """Say that nothing fits a claim without a class."""
    return PendingEvent(claim, "Normal", "FailedBinding", "no persistent volumes available for this claim and no storage class is set")


def no_such_class(claim: Object, name: str) -> PendingEvent:
    """Say that a claim names a class that is not there."""
    return PendingEvent(claim, "Warning", "ProvisioningFailed", f'storageclass.storage.k8s.io "{name}" not found')


def no_provisioner(claim: Object) -> PendingEvent:
    """Say that nothing fits a claim whose class makes no volumes."""
    return PendingEvent(claim, "Warning", "ProvisioningFailed", "no volume plugin matched name: kubernetes.io/no-provisioner")


def selects(claim: Object) -> PendingEvent:
    """Say that nothing has the labels that a claim selects, and that none can be made."""
    return PendingEvent(claim, "Warning", "ProvisioningFailed", SELECTOR)


def waits_for_provisioner(claim: Object, provisioner: str) -> PendingEvent:
    """Say which provisioner a claim waits for."""
    text = (
        f"Waiting for a volume to be created either by the external provisioner '{provisioner}' or manually by the system administrator. "
        "If volume creation is delayed, please verify that the provisioner is running and correctly registered."
    )
    return PendingEvent(claim, "Normal", "ExternalProvisioning", text)


def waits_for_resizer(claim: Object) -> PendingEvent:
    """Say that the volume of a claim is to grow."""
    return PendingEvent(claim, "Normal", "ExternalExpanding", "waiting for an external controller to expand this PVC")


def named_but_unfit(claim: Object, volume: Object, reason: str) -> PendingEvent:
    """Say why a claim can't have the volume that it names."""
    return PendingEvent(claim, "Warning", "VolumeMismatch", f'Cannot bind to requested volume "{name_of(volume)}": {reason}')


def of_another(claim: Object, volume: Object) -> PendingEvent:
    """Say that the volume that a claim names is another claim's."""
    return PendingEvent(claim, "Warning", "FailedBinding", f'volume "{name_of(volume)}" already bound to a different claim.')


def reserved_but_unfit(claim: Object, volume: Object) -> tuple[PendingEvent, PendingEvent]:
    """Say to both that a volume refers to a claim of another volumeMode."""
    mode = "due to incompatible volumeMode."
    about_volume = f'Cannot bind PersistentVolume to requested PersistentVolumeClaim "{name_of(claim)}" {mode}'
    about_claim = f'Cannot bind PersistentVolume "{name_of(volume)}" to requested PersistentVolumeClaim {mode}'
    return PendingEvent(volume, "Warning", "VolumeMismatch", about_volume), PendingEvent(claim, "Warning", "VolumeMismatch", about_claim)


def without_volume(claim: Object) -> PendingEvent:
    """Say that the volume of a bound claim is gone."""
    return PendingEvent(claim, "Warning", "ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!")


def without_name(claim: Object) -> PendingEvent:
    """Say that a bound claim names no volume."""
    return PendingEvent(claim, "Warning", "ClaimLost", "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")


def bound_twice(claim: Object) -> PendingEvent:
    """Say that the volume of a bound claim is another claim's."""
    return PendingEvent(claim, "Warning", "ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly")


def not_reclaimed(volume: Object, policy: str) -> PendingEvent:
    """Say that nothing deletes a released volume, or cleans it for the next claim."""
    if policy == "Recycle":
        return PendingEvent(volume, "Warning", "VolumeFailedRecycle", "No recycler plugin found for the volume!")
    text = f'error getting deleter volume plugin for volume "{name_of(volume)}": no deletable volume plugin matched'
    return PendingEvent(volume, "Warning", "VolumeFailedDelete", text)

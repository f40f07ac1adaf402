"""Volume controllers: binding of PersistentVolumes, attach/detach, claims of ephemeral volumes, protection of VolumeAttributesClasses,
clean-up of selected nodes and storage capacities after nodes or drivers are gone.

`pv_controller_base` and `pv_claim_binder` bind claims, `attachdetach` keeps VolumeAttachments, and `failover` takes pods off lost nodes.
Volumes are provisioned, attached, resized and deleted by drivers (`csi_sidecars`), never here. Source: upstream's volume controllers.
"""

from collections.abc import Sequence

from moorings_core.kubernetes.controllers.framework import Controller


def volume_controllers() -> Sequence[Controller]:
    """Return one of each."""
    from .attachdetach import AttachDetachController
    from .ephemeral_volumes import EphemeralVolumeController
    from .pv_controller_base import PersistentVolumeController
    from .reschedule_provisioning import SelectedNodeController
    from .stale_storage_capacities import StaleCapacityController
    from .stranded_volumes import StrandedVolumeController
    from .vac_protection import AttributesClassProtection

    return (
        PersistentVolumeController(),
        AttachDetachController(),
        EphemeralVolumeController(),
        AttributesClassProtection(),
        SelectedNodeController(),
        StaleCapacityController(),
        StrandedVolumeController(),
    )

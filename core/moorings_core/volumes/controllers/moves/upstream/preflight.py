"""What can't be moved safely by creating the claim again."""

import re
from collections.abc import Sequence

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.client.resources import PERSISTENT_VOLUMES, PODS, STATEFUL_SETS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports.objects import Object, finalizers_of, name_of, namespace_of
from moorings_core.volumes.controllers.moves.preflight import Refused, Wanted, kubectl

PROTECTION = "kubernetes.io/pvc-protection"
DIRECTORY_PARAMETERS = ("pathpattern", "subdir")
OWN_NAME = re.compile(r"\.PVName\b|\.PVC\.name\b|\bpvc?\.metadata\.name\b", re.IGNORECASE)
"""Source: the READMEs of local-path-provisioner and nfs-subdir-external-provisioner; the driver parameters of csi-driver-nfs"""


def check_claim(claim: Object, users: Sequence[Object], view: View) -> None:
    """Raise Refused if deleting a claim or its pods would do harm."""
    if foreign := [name for name in finalizers_of(claim) if name != PROTECTION]:
        raise Refused(
            f"claim {name_of(claim)} has the finalizer {foreign[0]}, whose controller would take the switch for a deletion: "
            f"wait until it is gone, or remove it with `{kubectl('edit pvc', claim)}`"
        )
    for pod in users:
        if controller_of(pod) is None:
            raise Refused(f"pod {name_of(pod)} has no owner that would replace it after the switch: `{kubectl('delete pod', pod)}` first")
        if pod["spec"].get("terminationGracePeriodSeconds") == 0:
            raise Refused(
                f"pod {name_of(pod)} has a terminationGracePeriodSeconds of 0, so the API forgets it while it may still write: "
                "give its workload at least 1, or scale it to 0 first"
            )
    _check_operator(claim, view)


def _check_operator(claim: Object, view: View) -> None:
    """An operator that counts its replicas by their claims rebuilds one that is missing, over the moved data. CloudNativePG does."""
    owner = controller_of(claim)
    if owner is None or owner["kind"] == STATEFUL_SETS.kind:
        return
    for pod in view.within(PODS, namespace_of(claim)):
        used = claims(pod)
        if (controller_of(pod) or {}).get("uid") == owner["uid"] and used and name_of(claim) not in used and not pods.is_finished(pod):
            raise Refused(
                f"{owner['kind']} {owner['name']} also runs the replica {name_of(pod)}, so its operator would take the switch for the loss "
                "of a replica, and rebuild it: let the operator replace its replicas with the new class, or scale it to one first"
            )


def check_volumes(source: Object, wanted: Wanted, users: Sequence[Object], view: View) -> None:
    """Raise Refused if a mover could not mount the old volume, or would overwrite a volume that is not new."""
    if users and "ReadWriteOncePod" in source["spec"]["accessModes"]:
        raise Refused(f"pod {name_of(users[0])} has the ReadWriteOncePod volume, so no mover can read it: scale its workload to 0 first")
    storage_class = wanted.storage_class
    if storage_class is None:
        return
    for parameter, pattern in (storage_class.get("parameters") or {}).items():
        if parameter.lower() in DIRECTORY_PARAMETERS and not OWN_NAME.search(pattern):
            raise Refused(
                f"the {parameter} of class {name_of(storage_class)} has neither the volume's nor the claim's name, so the new volume "
                "could be another one's directory: choose a class that gives each volume its own"
            )
    if storage_class.get("volumeBindingMode") == "WaitForFirstConsumer":
        return
    for volume in view.all(PERSISTENT_VOLUMES):
        if class_of(volume) == name_of(storage_class) and not volume["spec"].get("claimRef"):
            raise Refused(
                f"class {name_of(storage_class)} has the unbound volume {name_of(volume)}, which the move could get and overwrite: "
                "delete it, or reserve it with a claimRef"
            )

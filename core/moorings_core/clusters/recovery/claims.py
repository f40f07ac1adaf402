"""Makes a backup's claims wait wherever their volumes may be gone. Pure.

Such a claim exists from the server's first moment, so no StatefulSet or operator replaces it with an empty one. It gets a new UID, from
which the names of new volumes and the retention of backups follow: neither can then touch what the original claim had.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import partial

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.node_removal import pinned_values
from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.storage_class import MADE_WITH, class_of
from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.client.resources import CONFIG_MAPS, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES
from moorings_core.kubernetes.controllers.pods import is_finished, node_of
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import PROVISIONED_BY
from moorings_core.ports import timestamps
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import Key, Object, annotations_of, is_deleting, key_of, name_of, uid_of
from moorings_core.volumes.commands.restores import size_for
from moorings_core.volumes.volume_backups import BackupEntry, waiting_claim

from .archive import Archive
from .classes import Drivers
from .journal import NAMESPACE, WaitingClaim
from .nodes import Fates, remove_pods
from .surviving import Mount


def is_listed_by_driver(volume: Object) -> bool:
    """Whether moorings has created a volume, so that `volume scan` would find it."""
    annotations = annotations_of(volume)
    return PROVISIONED_BY in annotations and (MADE_WITH in annotations or driver_of(volume).endswith(".csi.moorings.dev"))


def companions_of(archive: Archive) -> dict[Key, set[str]]:
    """Return, for each claim, the other claims of its pods."""
    companions = defaultdict[Key, set[str]](set)
    for pod in archive.all(PODS):
        names = claims(pod)
        for name in names:
            companions[Key(key_of(pod).namespace, name)] |= names - {name}
    return companions


def hold_claims(archive: Archive, fates: Fates, drivers: Drivers, companions: Mapping[Key, set[str]]) -> list[WaitingClaim]:
    """Unbind the claims whose volumes have to be looked for, and record them in the journal. Lost nodes must have been removed."""
    remove_pods(archive, partial(_lacks_its_volumes, archive, fates, drivers))
    running = [pod for pod in archive.all(PODS) if node_of(pod) and not is_finished(pod)]
    mounted = {Key(key_of(pod).namespace, name) for pod in running for name in claims(pod)}
    archive.remove(PERSISTENT_VOLUME_CLAIMS, lambda claim: is_deleting(claim) and key_of(claim) not in mounted)
    waiting = []
    for claim in archive.all(PERSISTENT_VOLUME_CLAIMS):
        volume = archive.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
        is_unfilled = AWAITS_DATA in annotations_of(claim)
        if is_unfilled or (key_of(claim) not in mounted and _is_in_doubt(archive, claim, volume, fates, drivers)):
            waiting.append(_hold(archive, claim, volume, sorted(companions.get(key_of(claim), ()))))
    bound = {claim["spec"].get("volumeName") for claim in archive.all(PERSISTENT_VOLUME_CLAIMS)}
    archive.remove(PERSISTENT_VOLUMES, lambda volume: name_of(volume) not in bound and _is_out_of_reach(volume, fates, drivers))
    return waiting


def enlarge_claims(archive: Archive, entries: Iterable[BackupEntry]) -> None:
    """Raise the requests of waiting claims whose data has outgrown them: a driver may give more than is asked for."""
    for entry in entries:
        claim = archive.get(PERSISTENT_VOLUME_CLAIMS, entry["claim"], entry["namespace"])
        if claim and AWAITS_DATA in annotations_of(claim):
            requests = claim["spec"]["resources"]["requests"]
            requests["storage"] = max(requests["storage"], size_for(entry), key=size)


def stranded_claims(archive: Archive, fates: Fates, drivers: Drivers) -> list[ObjectName]:
    """Return the claims that stay bound to a volume on a lost node or without a driver: moorings can neither find nor replace it."""
    stranded = []
    for claim in archive.all(PERSISTENT_VOLUME_CLAIMS):
        volume = archive.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
        if volume is None:
            continue
        is_on_any_node = "hostPath" in volume["spec"] and not pinned_values(volume)
        if _is_out_of_reach(volume, fates, drivers) or (is_on_any_node and fates.lost):
            stranded.append(ObjectName.of("PersistentVolumeClaim", claim))
    return stranded


def _lacks_its_volumes(archive: Archive, fates: Fates, drivers: Drivers, pod: Object) -> bool:
    """Whether a pod of a surviving node has ended or got another volume since the backup. It must not start on the former one."""
    mounts = fates.mounts.get(node_of(pod))
    if mounts is None or is_finished(pod):
        return False
    for name in claims(pod):
        claim = archive.get(PERSISTENT_VOLUME_CLAIMS, name, key_of(pod).namespace)
        volume = archive.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "") if claim else None
        if volume and driver_of(volume) in drivers.present | drivers.gone and Mount(uid_of(pod), name_of(volume)) not in mounts:
            return True
    return False


def _is_out_of_reach(volume: Object, fates: Fates, drivers: Drivers) -> bool:
    return driver_of(volume) in drivers.gone or bool(pinned_values(volume) & fates.lost)


def _is_in_doubt(archive: Archive, claim: Object, volume: Object | None, fates: Fates, drivers: Drivers) -> bool:
    """A claim without a volume may have got one after the backup."""
    storage_class = archive.get(STORAGE_CLASSES, class_of(claim))
    if storage_class is None:
        return False
    if volume is None:
        return storage_class["provisioner"] in drivers.present and not claim["spec"].get("volumeName")
    if driver_of(volume) in drivers.gone:
        return True
    can_be_scanned = driver_of(volume) in drivers.present and not pinned_values(volume) & (fates.off | fates.unmanaged)
    return can_be_scanned and is_listed_by_driver(volume)


def _hold(archive: Archive, claim: Object, volume: Object | None, companions: list[str]) -> WaitingClaim:
    is_unfilled = AWAITS_DATA in annotations_of(claim)
    had_data = is_unfilled or volume is not None
    record = WaitingClaim(*key_of(claim), uid_of(claim), timestamps.created(claim), None if is_unfilled else volume, had_data, companions)
    if is_unfilled and (earlier := archive.get(CONFIG_MAPS, record.record_name, NAMESPACE)):  # the backup was taken during a restore
        record = WaitingClaim.of(earlier)
    if volume:
        del archive.by_key(PERSISTENT_VOLUMES)[key_of(volume)]
    waiting = waiting_claim(claim)
    if not had_data:
        waiting["spec"] = claim["spec"]  # it may be about to become a clone
    archive.add(PERSISTENT_VOLUME_CLAIMS, waiting)
    archive.add(CONFIG_MAPS, record.config_map())
    return record

"""Sets of backups: one VolumeBackup for each claim, all with the same spec.set, which are taken at one instant. Pure."""

from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.volume_marks import GROUP, awaits_data, move_of
from moorings_core.base.limits import MAX_BACKUP_SET_CLAIMS
from moorings_core.ports.objects import Object, is_deleting, name_of, owner_references_of

from .volume_backups import task_owner

SELECTORS = ("claimName", "claimNames", "podName", "allClaims")
"""The fields of which a BackupSchedule has exactly one"""
SET_ID_DIGITS = 16


def claims_of_namespace(claims: Iterable[Object]) -> list[str]:
    """Return the claims with lasting data. Those that are being restored count, so that no set silently lacks them."""
    lasting = (claim for claim in claims if not is_deleting(claim) and not is_temporary(claim))
    return sorted(name_of(claim) for claim in lasting if claim["spec"].get("volumeName") or awaits_data(claim))


def claims_of_pod(pod: Object) -> list[str]:
    """Return a pod's claims, without those of ephemeral volumes."""
    sources = (volume.get("persistentVolumeClaim") for volume in pod["spec"].get("volumes") or ())
    return sorted({source["claimName"] for source in sources if source})


def selection_of(spec: Object) -> Object:
    """Return the fields of a spec that select claims."""
    return {field: spec[field] for field in SELECTORS if spec.get(field)}


def subject_of(spec: Object) -> str:
    """Return in words what a spec selects."""
    if spec.get("allClaims"):
        return "all claims"
    if spec.get("podName"):
        return f"the claims of pod {spec['podName']}"
    if spec.get("claimNames"):
        return f"the claims {', '.join(spec['claimNames'])}"
    return f"claim {spec.get('claimName')}"


def size_problem(claims: Sequence[str]) -> str:
    """Return why some claims can't be a set, or ""."""
    if not claims:
        return "there is no claim with data to back up"
    if len(claims) > MAX_BACKUP_SET_CLAIMS:
        return f"a set has at most {MAX_BACKUP_SET_CLAIMS} claims, and these are {len(claims)}: back up each pod with --pod"
    return ""


def members(set_id: str, claims: Sequence[str], metadata: Object, spec: Object, *, is_whole: bool) -> list[Object]:
    """Return the VolumeBackups of a set. They share metadata and spec, except for their names and claims."""
    names = sorted(set(claims))
    backup_set = {"id": set_id, "size": len(names), "wholeNamespace": is_whole}
    return [
        {
            "apiVersion": f"{GROUP}/v1alpha1",
            "kind": "VolumeBackup",
            "metadata": metadata | {"name": f"set-{set_id}-{number}"},
            "spec": spec | {"claimName": claim, "set": backup_set},
        }
        for number, claim in enumerate(names)
    ]


def is_temporary(claim: Object) -> bool:
    """Whether a claim belongs to a move, a backup or an ephemeral volume."""
    if move_of(claim):
        task = task_owner(claim)
        return task is None or task["kind"] != "VolumeRestore"
    return any(owner["kind"] == "Pod" and owner.get("controller") and _is_named_after(claim, owner) for owner in owner_references_of(claim))


def _is_named_after(claim: Object, pod: Object) -> bool:
    """A StatefulSet also makes pods own their claims, but only those of ephemeral volumes start with the pod's name."""
    return name_of(claim).startswith(f"{pod['name']}-")

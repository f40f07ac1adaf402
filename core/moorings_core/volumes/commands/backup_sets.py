"""Backs up several claims at one instant."""

import secrets
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.terminal.progress import say
from moorings_core.client import resources
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, name_of
from moorings_core.volumes import backup_sets
from moorings_core.volumes.volume_backups import BackupEntry

from .backup_tasks import create, follow_all, repository_fields
from .repositories import BackupError


async def back_up_set(
    client: Client,
    repository: Object,
    namespace: str,
    claims: Sequence[str],
    *,
    live: bool = False,
    max_pause: int | None = None,
    is_whole: bool = False,
    set_id: str = "",
    sample_percent: int = 0,
) -> list[BackupEntry]:
    """Back up claims as one set, and return its backups. is_whole: they are all of the namespace. Raises BackupError, ApiError."""
    spec = repository_fields(repository, namespace) | ({"live": True} if live else {})
    spec |= {"maxPauseSeconds": max_pause} if max_pause else {}
    spec |= {"samplePercent": sample_percent} if sample_percent else {}
    tasks = await create_set(client, claims, {"namespace": namespace}, spec, is_whole=is_whole, set_id=set_id)
    return [report["backups"][0] for report in await follow_all(client, tasks)]


async def create_set(
    client: Client, claims: Sequence[str], metadata: Object, spec: Object, *, is_whole: bool, set_id: str = ""
) -> list[Object]:
    """Create the VolumeBackups of a set. None begins before all exist. Raises BackupError, ApiError."""
    if problem := backup_sets.size_problem(claims):
        raise BackupError(f"namespace {metadata['namespace']}: {problem}")
    set_id = set_id or secrets.token_hex(backup_sets.SET_ID_DIGITS // 2)
    return [await create(client, member) for member in backup_sets.members(set_id, claims, metadata, spec, is_whole=is_whole)]


async def selected_claims(client: Client, namespace: str, selection: Object) -> list[str]:
    """Return the claims that one of `backup_sets.SELECTORS` names. Raises BackupError, ApiError."""
    if selection.get("allClaims"):
        claims = backup_sets.claims_of_namespace((await client.list(PERSISTENT_VOLUME_CLAIMS, namespace)).items)
    elif "podName" in selection:
        claims = backup_sets.claims_of_pod(await client.get(resources.PODS, selection["podName"], namespace))
    else:
        claims = selection.get("claimNames") or [selection["claimName"]]
    if problem := backup_sets.size_problem(claims):
        raise BackupError(f"namespace {namespace}, {backup_sets.subject_of(selection)}: {problem}")
    for claim in claims:
        try:
            await client.get(PERSISTENT_VOLUME_CLAIMS, claim, namespace)
        except NotFound:
            raise BackupError(f"namespace {namespace} has no claim {claim}: `kubectl get pvc -A` lists the claims") from None
    return claims


async def warn_of_other_claims(client: Client, namespace: str, claims: Sequence[str]) -> None:
    """Say if a pod has some of the claims, and others as well. A user who may not list pods gets no warning."""
    with suppress(ApiError):
        for pod in (await client.list(resources.PODS, namespace)).items:
            own = set(backup_sets.claims_of_pod(pod))
            if own.intersection(claims) and (others := sorted(own.difference(claims))):
                advice = f"--pod {name_of(pod)} backs them up at one instant"
                say(f"warning: pod {name_of(pod)} also has {', '.join(others)}, and separate backups may not fit together: {advice}")

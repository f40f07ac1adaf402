"""`moorings volume forget`, which ends a storage swap: the former volumes go, and then the drivers that were kept for them."""

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.progress import say
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict, MooringsError
from moorings_core.ports.objects import Key
from moorings_core.volumes.commands import former_volumes
from moorings_core.volumes.commands.verbs import former_volumes_of
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.planning.cluster_view import is_upstream

from .leftovers import drop_unused_drivers


async def forget(
    client: Client, claim: Key | None, timeout: float, *, namespace: str = "", dry_run: bool = False, preview: Preview = TEXT_PREVIEW
) -> None:
    """Give up the former volumes of a claim; without one, those of a namespace or of all. One that fails does not stop the others."""
    kept = await (former_volumes.former_volumes(client) if claim is None else former_volumes_of(client, claim))
    kept = [volume for volume in kept if namespace in ("", former_volumes.claim_of(volume).namespace)]
    if not kept:
        say(f"no former volumes are kept in {f'namespace {namespace}' if namespace else 'any namespace'}")
    if dry_run:
        preview.show(*await former_volumes.forgetting_steps(client, kept))
        return
    failures: list[MooringsError] = []
    for volume in kept:
        try:
            print(await former_volumes.forget(client, volume, timeout))
        except (Refused, SwapTimeout, Conflict) as error:
            failures.append(error)
    for backend in () if await is_upstream(client) else await drop_unused_drivers(client):
        print(f"the driver of {backend} has no volumes left, and stops")
    if failures:
        raise failures[0] if len(failures) == 1 else Refused("\n  ".join(map(str, failures)))

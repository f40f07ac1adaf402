"""A client's side of swaps: create a BackendSwap and watch it. A client that goes away changes nothing."""

import asyncio
import secrets
import time
from collections.abc import Callable
from contextlib import suppress

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.tasks import in_background
from moorings_core.client.informer import Informer
from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.objects import Object, name_of, uid_of

from . import passwords, stored_file
from .backend_swap import TIMED_OUT, Phase, Spec, Status, phase_of, section_of, status_of
from .choice import Choice
from .starting_point import equal_swap

SILENCE_SECONDS = 120.0
"""How long a client waits for an API server that does not answer, or for a controller to take up the swap"""
DELETION_SECONDS = 5.0
OUTCOMES = {Phase.REFUSED: "; nothing was changed", Phase.ROLLED_BACK: "; the swap was rolled back"}


class SwapRefused(MooringsError):
    """The swap is not possible; the message says whether it was refused, rolled back or left unfinished."""


async def create_swap(client: Client, spec: Spec) -> Object:
    """Create a swap, or return the port's last unfinished one if that asks for the same. Raises SwapRefused, ApiError."""
    shown, own_passwords = section_of(spec).split_passwords(Choice(parameters=spec.get("parameters", {})))
    try:
        swaps = (await client.list(BACKEND_SWAPS)).items
    except NotFound:
        raise SwapRefused("the cluster has no BackendSwaps: it needs moorings' server, or the chart") from None
    if running := equal_swap(swaps, spec):
        return running
    name = f"{spec['port']}-{secrets.token_hex(4)}"
    keys = passwords.keyed(name, "target", own_passwords)
    if keys:
        from moorings_core.kubernetes.api.config_passwords import write_passwords

        await write_passwords(client, keys)
        spec = spec | {"parameters": shown.parameters}
    metadata = {"name": name, "generateName": f"{spec['port']}-"}
    swap = {"apiVersion": BACKEND_SWAPS.api_version, "kind": BACKEND_SWAPS.kind, "metadata": metadata, "spec": spec}
    try:
        return await client.create(BACKEND_SWAPS, swap)
    except ApiError as error:
        if error.code < 500:  # otherwise the swap may exist
            await stored_file.remove_passwords(client, keys)
        raise


async def watch_swap(
    client: Client,
    swap: Object,
    progress: Callable[[Status], None] = lambda status: None,
    until: Callable[[Status], bool] = lambda status: False,
) -> Status:
    """Return the status of a swap when it has completed or `until` holds, also across restarts of the server.

    progress: gets every status. Raises SwapRefused, SwapTimeout.
    """
    name = name_of(swap)
    versions: asyncio.Queue[Object] = asyncio.Queue()
    informer = Informer(client, BACKEND_SWAPS, fields=f"metadata.name={name}", probe=True)
    informer.on_change(lambda old, new: versions.put_nowait(new) if new else None)
    uid = uid_of(swap)
    heard = time.monotonic()
    async with in_background(informer.run()):
        while not phase_of(swap).is_final and not until(status_of(swap)):
            with suppress(TimeoutError):
                async with asyncio.timeout(1):
                    swap = await versions.get()
                progress(status_of(swap))
            is_gone = informer.has_synced and not informer.items and versions.empty() and not phase_of(swap).is_final
            if is_gone or uid_of(swap) != uid:
                raise SwapRefused(f"the swap {name} was deleted before it completed")
            if status_of(swap) and not informer.problem:
                heard = time.monotonic()
            elif time.monotonic() - heard > SILENCE_SECONDS:
                cause = informer.problem or "no server runs the controllers"
                raise SwapTimeout(f"the result of the swap is unknown: {cause}. Next: kubectl get backendswap {name}")
    return _successful(swap)


async def run_swap(client: Client, spec: Spec, progress: Callable[[Status], None] = lambda status: None) -> Status:
    """Create a swap and watch it to its end. Raises SwapRefused, SwapTimeout, ApiError."""
    return await watch_swap(client, await create_swap(client, spec), progress)


async def delete_dry_run(client: Client, swap: Object) -> None:
    """Delete a dry run, and wait until the controller has removed its passwords. What this leaves, the controller deletes later."""
    with suppress(ApiError, OSError, TimeoutError):
        async with asyncio.timeout(DELETION_SECONDS):
            await client.delete(BACKEND_SWAPS, name_of(swap), uid=uid_of(swap))
            while await client.get(BACKEND_SWAPS, name_of(swap)):
                await asyncio.sleep(0.02)


def _successful(swap: Object) -> Status:
    status = status_of(swap)
    phase = phase_of(swap)
    if phase is Phase.COMPLETED or not phase.is_final:
        return status
    error = SwapTimeout if status.get("reason") == TIMED_OUT else SwapRefused
    raise error(status.get("message", "") + OUTCOMES.get(phase, ""))

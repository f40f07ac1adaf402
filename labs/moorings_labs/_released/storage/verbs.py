"""Released as `moorings_labs.storage.verbs`."""

from collections.abc import Mapping
from typing import Any, cast

from moorings_core.base.compatibility.moved_modules import names_moved_to
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Plan
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object
from moorings_core.swaps.backend_swap import Options
from moorings_core.swaps.requests import create_swap, watch_swap
from moorings_core.swaps.storage import class_swap
from moorings_core.swaps.storage.drift import moves_have_begun
from moorings_core.swaps.stored_file import read_file
from moorings_core.swaps.swap_planning import plan_swap

__getattr__ = names_moved_to("moorings_core.volumes.commands.verbs")


async def swap(client: Client, name: str, backend: str, given: Mapping[str, Any], spec: Object, timeout: float | None) -> list[Object]:
    """Give a class another backend, and return its moves. timeout None: only say what would happen."""
    wanted = await class_swap.swap_spec(client, name, backend, given, cast("Options", spec))
    if timeout is None:
        step = await plan_swap(client, wanted, await read_file(client), checked=True)
        Review(dry_run=True).accepts(Plan("the cluster", [step]))
        return []
    created = await create_swap(client, wanted | {"timeoutSeconds": timeout})
    await watch_swap(client, created, until=moves_have_begun)
    return await class_swap.moves_of(client, created)

"""The swap controller: queues BackendSwaps, leads the first of each queue, and cleans up after those that have ended.

Storage has a queue of its own, because volumes move for hours and depend on no other port. All other ports share one: each is verified
by traffic that crosses the others.
"""

import asyncio
from collections.abc import Hashable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from moorings_core.base.polling import is_set_within
from moorings_core.base.supervise import ChangingComponents, Run, run_all
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, finalizers_of, is_deleting, name_of, resource_version_of, uid_of

from . import passwords, stored_file
from .backend_swap import Phase, phase_of, status_of
from .choice import PATHS
from .directives import annotation, directive_of
from .file_edits import FileEdits
from .phases import SwapLeader
from .record import SwapRecord, time_in
from .steps import ServerSteps, Steps

FINALIZER = "moorings.dev/backend-swap"
HISTORY = 50
"""Swaps with generated names that are kept after their end. Others stay: a tool that applies them would start them again."""
DRY_RUN_SECONDS = 60.0
"""A command deletes its dry run when it has read it. That of a killed command goes after this time"""


class SwapController:
    """Runs in one server at a time."""

    def __init__(self, client: Client, steps: Mapping[str, Steps], events: EventRecorder) -> None:
        self._client = client
        self._steps = steps
        self._events = events
        self._cancellations: dict[str, asyncio.Event] = {}
        self._has_dry_runs = False

    async def run(self) -> None:
        """Serve until cancelled."""
        changed = asyncio.Event()
        informer = Informer(self._client, BACKEND_SWAPS)
        informer.on_change(lambda old, new: changed.set() if _queue_facts(old) != _queue_facts(new) else None)
        edits: dict[str, Run] = {
            port: FileEdits(self._client, port, steps, informer).run
            for port, steps in self._steps.items()
            if isinstance(steps, ServerSteps)
        }
        following = asyncio.create_task(run_all({"swaps": informer.run, **edits}))
        leaders = ChangingComponents("swaps")
        try:
            await informer.synced()
            while True:
                changed.clear()
                try:
                    await self._reconcile(leaders)
                except (Conflict, NotFound):
                    await asyncio.sleep(0.1)  # a user has changed a swap since the list
                    continue
                await is_set_within(changed, DRY_RUN_SECONDS if self._has_dry_runs else None)
        finally:
            following.cancel()
            await leaders.keep({})
            await asyncio.gather(following, return_exceptions=True)

    async def _reconcile(self, leaders: ChangingComponents) -> None:
        # A list, not the cache: a position must not be given twice, nor an ended swap be started.
        swaps = sorted((await self._client.list(BACKEND_SWAPS)).items, key=_order)
        position = max((status_of(swap).get("position", 0) for swap in swaps), default=0)
        heads: dict[bool, Object] = {}
        ended = [swap for swap in swaps if phase_of(swap).is_final or self._is_withdrawn(swap)]
        for swap in swaps:
            if phase_of(swap).is_final or self._is_withdrawn(swap):
                continue
            head = heads.setdefault(swap["spec"]["port"] == "storage", swap)
            if "position" not in status_of(swap):
                position += 1
                await self._enqueue(swap, position, is_first=head is swap)
        self._cancellations = {uid_of(swap): self._cancellations.get(uid_of(swap), asyncio.Event()) for swap in heads.values()}
        for swap in filter(is_deleting, heads.values()):
            self._cancellations[uid_of(swap)].set()
        work: dict[Hashable, Run] = {uid_of(swap): partial(self._lead, swap, self._cancellations[uid_of(swap)]) for swap in heads.values()}
        await leaders.keep(work)
        await self._drop_stray_directives({swap["spec"]["port"] for swap in heads.values()})
        await self._clean_up(ended)

    def _is_withdrawn(self, swap: Object) -> bool:
        return is_deleting(swap) and phase_of(swap) is Phase.PENDING and uid_of(swap) not in self._cancellations

    async def _enqueue(self, swap: Object, position: int, *, is_first: bool) -> None:
        swap = await self._set_finalizers(swap, [*_other_finalizers(swap), FINALIZER])
        awaited = "" if is_first else "earlier swaps (kubectl get backendswaps)"
        await SwapRecord(self._client, swap).write({"phase": Phase.PENDING.value, "position": position, "waitingFor": awaited})

    async def _lead(self, swap: Object, cancelled: asyncio.Event) -> None:
        record = SwapRecord(self._client, await self._client.get(BACKEND_SWAPS, name_of(swap)))
        if record.uid == uid_of(swap):
            await SwapLeader(record, self._steps[record.spec["port"]], self._events, cancelled).lead()
        await asyncio.Event().wait()  # the next reconcile ends this task

    async def _drop_stray_directives(self, busy_ports: set[str]) -> None:
        """A swap whose finalizer was removed by hand leaves its directive. Without it, nodes follow the cluster file again."""
        with suppress(NotFound):
            config_map = await self._client.get(CONFIG_MAPS, NAME, NAMESPACE)
            if strays := [annotation(port) for port in PATHS.keys() - busy_ports if directive_of(config_map, port)]:
                await stored_file.annotate(self._client, dict.fromkeys(strays))

    async def _clean_up(self, ended: Sequence[Object]) -> None:
        for swap in ended:
            if FINALIZER in finalizers_of(swap):
                prefix = passwords.prefix(name_of(swap))
                keys = [key for key in await read_passwords(self._client) if key.startswith(prefix)]
                await stored_file.remove_passwords(self._client, keys)
                await self._set_finalizers(swap, _other_finalizers(swap))
        generated = sorted((swap for swap in ended if swap["metadata"].get("generateName") and not is_deleting(swap)), key=_completion)
        history = [swap for swap in generated if not swap["spec"].get("dryRun")]
        dry_runs = [swap for swap in generated if swap["spec"].get("dryRun")]
        abandoned = [swap for swap in dry_runs if _completion(swap) < time_in(-DRY_RUN_SECONDS)]
        self._has_dry_runs = bool(dry_runs)
        for swap in (*history[:-HISTORY], *abandoned):
            await self._client.delete(BACKEND_SWAPS, name_of(swap), uid=uid_of(swap))

    async def _set_finalizers(self, swap: Object, finalizers: list[str]) -> Object:
        metadata = {"resourceVersion": resource_version_of(swap), "finalizers": finalizers}
        return await self._client.patch(BACKEND_SWAPS, name_of(swap), "", {"metadata": metadata})


def _queue_facts(swap: Object | None) -> object:
    return swap and (uid_of(swap), phase_of(swap).is_final, is_deleting(swap))


def _order(swap: Object) -> tuple[float, str, int]:
    """Creation times have whole seconds, so the version decides between swaps that have no position yet."""
    metadata = swap["metadata"]
    return status_of(swap).get("position", float("inf")), metadata["creationTimestamp"], int(metadata["resourceVersion"])


def _completion(swap: Object) -> str:
    return status_of(swap).get("completionTime", "")


def _other_finalizers(swap: Object) -> list[str]:
    return [name for name in finalizers_of(swap) if name != FINALIZER]

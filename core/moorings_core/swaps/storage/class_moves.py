"""The VolumeMoves of a swap, towards the new class or back to the old one. Each volume gets one try in each direction."""

import time
from collections.abc import Awaitable, Callable, Mapping, Sequence

from moorings_core.base.name_lists import some
from moorings_core.base.tasks import in_background
from moorings_core.base.terminal.plans import counted
from moorings_core.client.informer import Informer
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import PODS, VOLUME_MOVES
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Key, Object, annotation_of, key_of, labels_of, name_of, namespace_of, status_of, uid_of
from moorings_core.swaps.run import SwapRun
from moorings_core.volumes.controllers.moves.start import is_over, is_queued
from moorings_core.volumes.planning import moves
from moorings_core.volumes.planning.claim_groups import claim_groups
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.volume_moves import COPYING, FAILED, GROUP, PENDING, PLANNED_NODE, SWAP, phase_of

from .drift import BoundClaim, annotate_volume

STALL_SECONDS = 3600.0
"""The least time without progress of any move after which a swap gives up its place in the queue"""
MAX_ROUNDS = 4
"""A round finds more to move if claims were bound while the class changed, or were in a move of their own"""
FindClaims = Callable[[], Awaitable[Sequence[BoundClaim]]]


def move_spec(run: SwapRun) -> Object:
    """Return what all moves of a swap have."""
    options = {name: value for name, value in run.options.items() if name in ("keepSeconds", "readAll")}
    if Waiver.ALLOW_UNOWNED_PODS in run.waivers:
        options["force"] = True
    return options | {"storageClassName": run.section.name}


def claim_of(move: Object) -> Key:
    """Return the claim of a move."""
    return Key(namespace_of(move), move["spec"]["claimName"])


class ClassMoves:
    """`mark` labels the moves, and annotates the volumes that they leave: a cancelled move is deleted, and must not be made again."""

    def __init__(self, run: SwapRun, mark: str) -> None:
        self._run = run
        self._client = run.client
        self._mark = mark
        self._ending_namespaces: set[str] = set()

    async def complete(self, find_claims: FindClaims, former: Mapping[str, str]) -> list[str]:
        """Move claims until none is found, and return what is wrong with the rest. former: volumes to return to, by claim UID."""
        for _ in range(MAX_ROUNDS):
            running = await self._start(await find_claims(), former)
            if not running:
                break
            if "moves" not in self._run.state:
                await self._run.remember(moves=len(running))
            if stalled := await self._wait(running):
                return [f"{claim_of(move)} makes no progress: {_message(move)}" for move in stalled]
        failures = {claim_of(move): _message(move) for move in await self._own() if phase_of(move) == FAILED}
        keys = [key_of(bound.claim) for bound in await find_claims()]
        staying = [key for key in keys if key.namespace not in self._ending_namespaces]
        return [f"{key} keeps its old volume: {failures.get(key, 'the move was cancelled')}" for key in staying]

    async def cancel(self) -> None:
        """End the unfinished moves; those that wait go first, so that they never begin."""
        running = [move for move in await self._own() if not is_over(move)]
        for move in sorted(running, key=lambda move: phase_of(move) != PENDING):
            await delete_exactly(self._client, VOLUME_MOVES, move)
        await self._wait(running)

    async def has_switched_any(self) -> bool:
        """Whether a claim has got its new volume."""
        return any(status_of(move).get("switchTime") for move in await self._own())

    async def _own(self) -> Sequence[Object]:
        return await listed(self._client, VOLUME_MOVES, labels=f"{SWAP}={self._mark}")

    async def _start(self, claims: Sequence[BoundClaim], former: Mapping[str, str]) -> list[Object]:
        """Return the moves to wait for, among them those that others have started for these claims."""
        by_key = {key_of(bound.claim): bound for bound in claims}
        every = sorted(await listed(self._client, VOLUME_MOVES), key=timestamps.created)
        running = {claim_of(move): move for move in every if not is_over(move) and (self._is_own(move) or claim_of(move) in by_key)}
        own = {key for key, move in running.items() if self._is_own(move) and key in by_key}
        untried = {key for key, bound in by_key.items() if key not in running and annotation_of(bound.volume, SWAP) != self._mark}
        pods = await listed(self._client, PODS) if untried else ()
        last = next((move for key, move in reversed(running.items()) if key not in own), None)
        for group in claim_groups(own | untried, pods):
            before = last
            for key in group:
                move = running.get(key) or await self._create(by_key[key].claim, former, before, group)
                if move is not None:
                    running[key] = last = move
                    await annotate_volume(self._client, by_key[key].volume, {SWAP: self._mark})
        return list(running.values())

    async def _create(self, claim: Object, former: Mapping[str, str], after: Object | None, group: Sequence[Key]) -> Object | None:
        """Return a new move; None if the claim's namespace is being deleted."""
        spec = move_spec(self._run) | {"claimName": name_of(claim)}
        if uid_of(claim) in former:
            del spec["storageClassName"]
            spec["volumeName"] = former[uid_of(claim)]
        annotations = {GROUP: f"{self._mark}-{group[0].name}/{len(group)}"} if len(group) > 1 else {}
        if self._mark == self._run.uid:  # the plan holds only for the way forward
            if size := self._run.state.get("sizes", {}).get(str(key_of(claim))):
                spec["size"] = size
            if node := self._run.state.get("plannedNodes", {}).get(str(key_of(claim))):
                annotations[PLANNED_NODE] = node
        metadata = {"labels": {SWAP: self._mark}, "annotations": annotations}
        try:
            return await moves.create_one(self._client, claim, spec, after, metadata)
        except ApiError as error:
            if not (error.is_namespace_terminating or _is_namespace_gone(error)):
                raise
            self._ending_namespaces.add(key_of(claim).namespace)
            return None

    def _is_own(self, move: Object) -> bool:
        return labels_of(move).get(SWAP) == self._mark

    async def _wait(self, awaited: Sequence[Object]) -> list[Object]:
        """Return nothing when moves have ended, or those that are left when none makes progress."""
        uids = {uid_of(move) for move in awaited}
        informer = Informer(self._client, VOLUME_MOVES)
        progress = None
        since = time.monotonic()
        async with in_background(informer.run()):
            await informer.synced()
            while left := [move for move in informer.items.values() if uid_of(move) in uids and not is_over(move)]:
                if progress != (progress := [_progress(move) for move in left]):
                    since = time.monotonic()
                elif time.monotonic() - since > max(self._run.timeout, STALL_SECONDS):
                    break
                await self._run.pause_for(_awaited(left))
            return left


def _is_namespace_gone(error: ApiError) -> bool:
    return isinstance(error, NotFound) and error.details.get("kind") == "namespaces"


def _progress(move: Object) -> object:
    """A copy that has converged keeps making rounds while it waits for the pods; those don't count."""
    sender = status_of(move).get("sender") or {}
    is_waiting = sender.get("converged") and phase_of(move) == COPYING
    return phase_of(move), None if is_waiting else (sender.get("round"), sender.get("doneBytes"))


def _awaited(left: Sequence[Object]) -> str:
    """Return what each move does, apart from those that only wait for their turn."""
    active = [move for move in left if not is_queued(move)] or left[:1]
    return f"{counted(len(left), 'move')}: " + some([f"{claim_of(move)} ({_message(move)})" for move in active])


def _message(move: Object) -> str:
    return str(status_of(move).get("message") or phase_of(move))

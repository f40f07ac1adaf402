"""The mover of the old volume: copies in rounds, has the pods stopped when the move holds them, and copies the rest.

A session is one copier's life. Its id in status.sender fences all that were before it; the controller holds pods for one session only,
so that they never wait while a new copier compares everything again.
"""

import asyncio
import secrets
import time
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from moorings_core.base.tasks import in_background
from moorings_core.ports.errors import MooringsError, ServerTimeout, ServiceUnavailable, TooManyRequests, reason_of
from moorings_core.ports.objects import Object, annotation_of, resource_version_of
from moorings_core.volumes.copier.errors import CopyFailed, TargetFull, TargetUnfit
from moorings_core.volumes.copier.tree import root_of
from moorings_core.volumes.volume_moves import ANY_SECTOR_SIZE, COPYING, HOLDING

from .copier import Copier, copier
from .watched_move import WatchedMove

SHORT_SECONDS = 0.3
"""After a round as short, little is left"""
# A writer may be too fast for that: the rounds end when so many in a row are hardly shorter than the shortest
STALLED_ROUNDS = 3
SHRINKS = 0.9

# While the move waits for its turn, a round follows after so many seconds, and so many times as long as the last one took
IDLE_SECONDS = 1.0
IDLE_FACTOR = 4

AWAY = (ServiceUnavailable, ServerTimeout, TooManyRequests)
Round = Callable[..., Awaitable[float]]
"""Does a round with options, and returns its seconds"""


class Session(ABC):
    """One session. A subclass says how volumes, the receiver and pods are reached."""

    def __init__(self, move: WatchedMove) -> None:
        self._move = move
        self._session = secrets.token_hex(8)
        self._said: Object = {"session": self._session, "round": 0}
        self._final_attempt = 0

    async def run(self) -> None:
        """Copy until cancelled. Raises what interrupts that, once it is in the status; returns when the move can't succeed."""
        move = self._move
        await move.until(self._may_copy)
        is_first_session = not move.side("sender")
        self._said |= {name: value for name, value in move.side("sender").items() if name == "error"}
        await move.write("sender", self._said, ("/metadata/resourceVersion", resource_version_of(move.object)))
        try:
            await (self._hold_when_asked(_no_round) if move.spec.get("discardChanges") else self._copy())
        except (MooringsError, OSError, TimeoutError) as error:
            has_resumed = self._final_attempt not in (0, move.status.get("attempt"))  # then pods may have written during the last round
            is_fatal = isinstance(error, CopyFailed) and not has_resumed
            if isinstance(error, TargetUnfit) and is_first_session and self._said["round"] == 1:
                self._said["round"] = 0  # tells the controller that the target is as it was
            advice = _advice_for_room(move.spec) if isinstance(error, TargetFull) else ""
            await self._say(error=f"{reason_of(error)}{advice}"[:1024], failed=is_fatal, converged=False)
            if not is_fatal:
                raise

    @abstractmethod
    async def _mount(self, volume: str) -> str:
        """Return the path of a PersistentVolume."""

    @abstractmethod
    async def _receiver(self) -> Object:
        """Wait for the mover of the new volume's node, and return how the copier connects to it."""

    @abstractmethod
    async def _stop_pods(self) -> None:
        """Return once no pod can write to the old volume."""

    def _may_copy(self) -> bool:
        """What was verified is never written to again: the controller may be switching to it."""
        status, sender = self._move.status, self._move.side("sender")
        return status.get("phase") in (COPYING, HOLDING) and sender.get("verifiedAttempt") != status["attempt"] and not sender.get("failed")

    def _is_held(self) -> bool:
        return self._move.status.get("phase") == HOLDING and self._move.status.get("session") == self._session

    def _is_final(self) -> bool:
        return self._is_held() and self._move.status["attempt"] == self._final_attempt

    async def _copy(self) -> None:
        source, frozen = self._move.side("source")["volume"], self._move.side("snapshot").get("volume")
        options = {"any_sector_size": annotation_of(self._move.object, ANY_SECTOR_SIZE) == "true"}
        live = await self._source(source)
        async with copier(await self._target() | options) as process:
            if frozen:
                await self._round(process, await self._source(frozen))
            await self._hold_when_asked(partial(self._round, process, live))

    async def _source(self, volume: str) -> Object:
        path = await self._mount(volume)
        return {"source": path, "root": await asyncio.to_thread(root_of, path)}

    async def _target(self) -> Object:
        target = self._move.side("target")
        if target["node"] == self._move.side("source")["node"]:
            return {"target": await self._mount(target["volume"])}
        return await self._receiver()

    async def _hold_when_asked(self, do_round: Round) -> None:
        while True:
            seconds = await converge(do_round)
            ended = time.monotonic()
            await self._say(converged=True, error="")
            await self._move.until(self._is_held, max(IDLE_SECONDS, IDLE_FACTOR * seconds))
            if self._is_held():
                self._final_attempt = self._move.status["attempt"]
                if time.monotonic() - ended > max(SHORT_SECONDS, seconds):
                    await converge(do_round)
                await self._finish(do_round)
                await self._move.until(self._may_copy)
                self._final_attempt = 0

    async def _finish(self, do_round: Round) -> None:
        """Stop the pods, with rounds for as long as they take to end, and copy the rest."""
        if not self._is_final():
            return
        async with in_background(self._stop_pods()) as stopping:
            while not (await asyncio.wait([stopping], timeout=SHORT_SECONDS))[0]:
                await do_round()
            await stopping
        seconds = await do_round(is_final=True, reads_all=bool(self._move.spec.get("readAll", True)))
        await self._say(verifiedAttempt=self._final_attempt, finalRoundMilliseconds=round(seconds * 1000))

    async def _round(self, process: Copier, source: Object, **options: bool) -> float:
        self._said["round"] += 1
        result = await process.round(source | options, self._show)
        self._said |= _figures(result) | {"tracked": result["is_tracked"], "sockets": result["sockets"]}
        self._said.setdefault("firstCopyMilliseconds", round(result["copy_seconds"] * 1000))
        self._said.setdefault("firstRoundMilliseconds", round(result["seconds"] * 1000))
        return float(result["seconds"])

    async def _show(self, progress: Object) -> None:
        self._said |= _figures(progress) | {"error": ""}
        with suppress(*AWAY):  # the copy goes on
            await self._move.write("sender", self._said, ("/status/sender/session", self._session))

    async def _say(self, **fields: object) -> None:
        """Write status.sender, also once the API server is back. Raises ApiError where another session has taken over."""
        self._said |= fields
        while True:
            try:
                return await self._move.write("sender", self._said, ("/status/sender/session", self._session))
            except AWAY:
                await asyncio.sleep(SHORT_SECONDS)


async def converge(do_round: Round) -> float:
    """Do rounds until little is left, and return the seconds of the last one."""
    shortest = seconds = await do_round()
    stalled = 0
    while seconds > SHORT_SECONDS and stalled < STALLED_ROUNDS:
        seconds = await do_round()
        shortest, stalled = (seconds, 0) if seconds < SHRINKS * shortest else (shortest, stalled + 1)
    return seconds


def _advice_for_room(spec: Object) -> str:
    if spec.get("volumeName"):
        return ": delete data first, or use `moorings volume move --class` to get a new volume of the former class"
    return ": move it again with a larger --size, or to another --class"


async def _no_round(**options: bool) -> float:
    return 0.0


def _figures(progress: Object) -> Object:
    counts = {"totalBytes": progress["total"], "doneBytes": progress["done"], "writtenBytes": progress["written"]}
    return counts | {"verifying": progress["verifying"]}

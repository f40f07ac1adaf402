"""Shows VolumeMoves: as rows of a table, and while they run, with a progress bar on a terminal."""

import asyncio
import shutil
import sys
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from fractions import Fraction

from moorings_core.base.tasks import in_background
from moorings_core.base.terminal.output import Row
from moorings_core.base.terminal.progress import CLEAR_LINE, say
from moorings_core.client.resources import EVENTS, PERSISTENT_VOLUME_CLAIMS, VOLUME_MOVES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError, NotFound, ServerTimeout, ServiceUnavailable
from moorings_core.ports.objects import Object, name_of, namespace_of, resource_version_of, status_of, uid_of
from moorings_core.volumes.controllers.moves.start import is_over, is_queued
from moorings_core.volumes.controllers.moves.state import NEW, own_name
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.volume_moves import COMPLETED, COPYING, FAILED, HOLDING, PROVISIONING, phase_of

POLL_SECONDS = 0.2
SLOWEST_POLL_SECONDS = 5.0
"""A long list of moves is read less often. A watch would need a right that the role for swaps lacks"""
OVER = "over"
BAR_WIDTH = 20
COLUMNS = ("namespace", "claim", "phase", "progress", "left", "message")


class MoveFailed(MooringsError):
    """Moves have failed or were cancelled; the text says which volume each claim has."""


def row(move: Object, said: str = "") -> Row:
    """Return a move for people and programs. said: what the driver has last said of the new volume."""
    status, phase = status_of(move), phase_of(move)
    sender = status.get("sender") or {}
    total, done = sender.get("totalBytes", 0), sender.get("doneBytes", 0)
    copies = phase in (COPYING, HOLDING) and bool(sender)
    doing = f"{'verifying ' if sender.get('verifying') else ''}round {sender.get('round', 0)}"
    sockets = f"; sockets left out: {', '.join(sender['sockets'])}" if sender.get("sockets") and phase == COMPLETED else ""
    return {
        **{field: move["metadata"][field] for field in ("namespace", "name")},
        "claim": move["spec"]["claimName"],
        "phase": phase,
        "progress": f"{bar(Fraction(min(done, total), total) if total else Fraction(0))} {doing}" if copies else "",
        "left": amount(max(total - done, 0)) if copies else "",
        "leftBytes": max(total - done, 0) if copies else 0,
        "from": (status.get("source") or {}).get("volume", ""),
        "to": (status.get("target") or {}).get("volume", ""),
        "message": f"{status.get('message', '' if status else 'waits for the controller')}{f': {said}' if said else ''}{sockets}",
    }


def bar(part: Fraction) -> str:
    """Return how far something is: with a bar on a terminal."""
    filled = int(part * BAR_WIDTH)
    return f"[{'#' * filled:.<{BAR_WIDTH}}] {int(part * 100):3}%" if sys.stderr.isatty() else f"{int(part * 100)}%"


def amount(count: float) -> str:
    """Return bytes as people read them."""
    power = min(max((int(count).bit_length() - 1) // 10, 0), 4)
    return f"{count / 1024**power:.{1 if power else 0}f} {('B', 'KiB', 'MiB', 'GiB', 'TiB')[power]}"


async def driver_says(client: Client, move: Object) -> str:
    """Return the last warning about the new volume of a move that waits for it, or has failed without it. Raises ApiError."""
    if phase_of(move) not in (PROVISIONING, FAILED) or (status_of(move).get("target") or {}).get("volume"):
        return ""
    about = f"involvedObject.name={own_name(move, NEW)},type=Warning"
    events = (await client.list(EVENTS, namespace_of(move), fields=about)).items
    return str(max(events, key=lambda event: int(resource_version_of(event)))["message"]) if events else ""


async def follow(client: Client, moves: Sequence[Object]) -> None:
    """Wait until moves have ended, and show each meanwhile. Raises MoveFailed, ApiError."""
    failures = []
    try:
        for number, move in enumerate(moves, 1):
            counted = f"({number}/{len(moves)}) " if len(moves) > 1 else ""
            last = await follow_one(client, move, counted)
            if failure := await _read_back(client, last):
                failures.append(f"{last['namespace']}/{last['claim']} {failure}")
    except asyncio.CancelledError:
        say("\nthe operation continues in the cluster: `moorings volume moves -A` shows it, `moorings volume cancel` ends a move")
        raise
    if failures:
        raise MoveFailed("\n  ".join(failures))


@asynccontextmanager
async def showing_all(client: Client, labels: str) -> AsyncIterator[None]:
    """Show all moves with some labels during the block: a line for each change, and on a terminal the progress of their copies."""
    said: dict[str, str] = {}

    async def show_changes() -> None:
        moves = sorted(await listed(client, VOLUME_MOVES, labels=labels), key=lambda move: (namespace_of(move), move["spec"]["claimName"]))
        rows = []
        for number, move in enumerate(moves, 1):
            if is_queued(move) or said.get(uid_of(move)) == OVER:
                continue
            rows.append(row(move, await driver_says(client, move)))
            line = _line(rows[-1])
            if said.get(uid_of(move)) != line:
                _say(f"({number}/{len(moves)}) {line}" if len(moves) > 1 else line)
            said[uid_of(move)] = OVER if is_over(move) else line
        _draw("; ".join(f"{each['claim']} {each['progress']}, {each['left']} left" for each in rows if each["progress"]))

    async def keep_showing() -> None:
        while True:
            began = time.monotonic()
            with suppress(ApiError):  # the caller learns the result in another way
                await show_changes()
            await asyncio.sleep(max(POLL_SECONDS, min(10 * (time.monotonic() - began), SLOWEST_POLL_SECONDS)))

    async with in_background(keep_showing()):
        yield
    with suppress(ApiError):
        await show_changes()


def _line(shown: Row) -> str:
    line = f"{shown['namespace']}/{shown['claim']}: {shown['phase']}"
    return f"{line}: {shown['message']}" if shown["message"] else line


def _say(line: str) -> None:
    say(f"{CLEAR_LINE if sys.stderr.isatty() else ''}{line}")


def _draw(progress: str) -> None:
    if progress and sys.stderr.isatty():
        sys.stderr.write(f"{CLEAR_LINE}{progress}"[: shutil.get_terminal_size().columns])
        sys.stderr.flush()


async def _read_back(client: Client, last: Row) -> str:
    """Return what is wrong with the claim of a move that has ended, or ""."""
    try:
        volume = (await client.get(PERSISTENT_VOLUME_CLAIMS, str(last["claim"]), str(last["namespace"])))["spec"].get("volumeName")
    except NotFound:
        return "was deleted"
    if last["phase"] == COMPLETED:
        return "" if volume == last["to"] else f"has the volume {volume} instead of {last['to']}"
    if volume == last["to"]:
        return f"has its new volume, but its pods were not seen Ready: {last['message']}"
    return f"keeps its old volume: {last['message']}"


async def follow_one(client: Client, move: Object, counted: str) -> Row:
    """Show a move until it has ended, and return its last row. Raises ApiError."""
    shown, said = row(move), ""
    uid = uid_of(move)
    while True:
        try:
            move = await client.get(VOLUME_MOVES, name_of(move), namespace_of(move))
            if uid_of(move) != uid:
                raise NotFound("another move has its name")
            shown = row(move, await driver_says(client, move))
        except NotFound:
            return shown if shown["phase"] == COMPLETED else shown | {"phase": FAILED, "message": "the move was cancelled"}
        except (ServiceUnavailable, ServerTimeout) as error:
            shown |= {"message": f"waits for the API server: {error}"}
        if said != (said := f"{counted}{_line(shown)}"):
            _say(said)
        if is_over(move):
            return shown
        if shown["progress"]:
            _draw(f"{shown['progress']}, {shown['left']} left")
        await asyncio.sleep(POLL_SECONDS)

"""A mover as the container of its pod, under upstream's kubelet, which has mounted the volumes. The controller stops the pods.

Two movers have no certificates of the cluster. Each makes its own CA for a session, and trusts the one that the other writes to the move.
"""

import asyncio
import os
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from moorings_core.base.pki.authority import Authority
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.objects import Object, name_of
from moorings_core.volumes.copier.errors import CopyFailed, CopyInterrupted
from moorings_core.volumes.volume_moves import MOVER_PATHS

from .copier import copier
from .session import Session
from .watched_move import WatchedMove

OF_STORAGE_SYSTEMS = ("lost+found", ".snapshot", ".snap", ".zfs", ".trashcan")
"""What an empty volume may have"""


class Identity:
    """The key of one side of a session. Its certificate names the side as an agent's names its node."""

    def __init__(self, side: str, directory: Path) -> None:
        authority = Authority.create(f"mover of the {side}")
        self.authority = authority.cert_pem.decode()
        self._files = authority.issue(f"system:node:{side}", organizations=["system:nodes"], hosts=[side]).write(directory, side)
        self._trusted = directory / "peer.crt"

    def trusting(self, peer: str, authority: str) -> Object:
        """Return the part of a copier's order by which it accepts only the other side."""
        self._trusted.write_text(authority)
        return {"peer": peer, "certificates": list(map(str, (*self._files, self._trusted)))}


class PodSender(Session):
    """One session."""

    def __init__(self, move: WatchedMove, identity: Identity) -> None:
        super().__init__(move)
        self._identity = identity
        self._said["authority"] = identity.authority

    async def _mount(self, volume: str) -> str:
        return MOVER_PATHS["source" if volume == self._move.side("source")["volume"] else "target"]

    async def _receiver(self) -> Object:
        move = self._move
        await move.until(lambda: move.side("receiver").get("session") == self._session)
        receiver = move.side("receiver")
        return {"address": receiver["address"], "port": receiver["port"]} | self._identity.trusting("target", receiver["authority"])

    async def _stop_pods(self) -> None:
        await self._say(stopAttempt=self._final_attempt)
        await self._move.until(lambda: self._have_stopped() or not self._is_final())
        if not self._have_stopped():
            raise CopyInterrupted("the hold has ended before the pods did")

    def _have_stopped(self) -> bool:
        return self._move.status.get("stoppedAttempt") == self._final_attempt


async def run(client: Client, pod: Object, address: str) -> None:
    """Do this pod's part of a move until cancelled. Raises what another try may overcome, once it is in the move's status."""
    move = WatchedMove(client, pod)
    with TemporaryDirectory() as directory:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(move.run())
            await move.until(lambda: name_of(pod) in (move.side("source").get("pod"), move.side("target").get("pod")))
            if move.spec.get("dryRun"):
                await _measure(move, name_of(pod))
            elif move.side("target")["pod"] == name_of(pod) and await _is_occupied(move, name_of(pod)):
                return
            elif move.side("source")["pod"] == name_of(pod):
                await PodSender(move, Identity("source", Path(directory))).run()
            else:
                await _receive(move, name_of(pod), address, Identity("target", Path(directory)))


async def _measure(move: WatchedMove, pod: str) -> None:
    own = ("/status/source/pod", pod)
    await move.write("sender", {"round": 1}, own)
    try:
        async with copier({"measure": MOVER_PATHS["source"]}) as counting:
            await move.write("sender", {"round": 1, "contents": (await counting.answer())["result"]}, own)
    except CopyFailed as error:
        await move.write("sender", {"error": reason_of(error)[:1024], "failed": True}, own)


async def _is_occupied(move: WatchedMove, pod: str) -> bool:
    """Whether a volume that should be new had files before the first copy."""
    path = Path(MOVER_PATHS["target"])
    if "foundFiles" not in move.side("receiver") and move.status["attempt"] == 1 and not move.spec.get("volumeName") and path.is_dir():
        names = [name for name in await asyncio.to_thread(os.listdir, path) if name not in OF_STORAGE_SYSTEMS]
        await move.write("receiver", {"foundFiles": len(names)}, ("/status/target/pod", pod))
    return bool(move.side("receiver").get("foundFiles"))


async def _receive(move: WatchedMove, pod: str, address: str, identity: Identity) -> None:
    own = ("/status/target/pod", pod)
    try:
        while True:
            await move.until(lambda: move.side("sender").get("authority"))
            sender = move.side("sender")
            order = {"receive": MOVER_PATHS["target"], "address": address} | identity.trusting("source", sender["authority"])
            async with copier(order) as receiver:
                said = {"foundFiles": 0, "address": address, "port": (await receiver.answer())["port"]}
                await move.write("receiver", said | {"session": sender["session"], "authority": identity.authority}, own)
                await _until_next_session(move, sender["session"])
    except (MooringsError, OSError) as error:
        with suppress(MooringsError):
            await move.write("receiver", {"foundFiles": 0, "error": reason_of(error)[:1024]}, own)
        raise


async def _until_next_session(move: WatchedMove, session: str) -> None:
    """A sender that loses its receiver begins a new session, so this also returns after the copier has died."""
    await move.until(lambda: move.side("sender").get("session") != session)

"""The mover of a VolumeBackup, a VolumeRestore or a RepositoryRequest: mounts the volume, and has the copier do the job."""

import asyncio
from contextlib import suppress
from functools import partial

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.objects import Object, uid_of
from moorings_core.volumes.copier.backups.job import JobFailed
from moorings_core.volumes.copier.tree import root_of
from moorings_core.volumes.volume_backups import RUNNING

from .backup_orders import Orders
from .copier import copier
from .mounting import mount
from .node import MoverNode
from .session import AWAY, SHORT_SECONDS
from .watched_move import WatchedMove

ATTEMPTS = 10
"""How often a job is started before the task fails, as when the node's memory never suffices"""
MOUNT_SECONDS = 600.0
JOBS = {"VolumeBackup": "backup", "VolumeRestore": "restore", "RepositoryRequest": "request"}


class TaskMover:
    """One attempt at a task."""

    def __init__(self, node: MoverNode, pod: Object, task: WatchedMove) -> None:
        self._node = node
        self._pod = pod
        self._task = task
        self._orders = Orders(node, task)
        self._round = 0
        self._report: Object = dict(task.side("mover"))

    async def run(self) -> None:
        """Do the job and report its end. Raises what interrupts it, once that is in the status; the caller tries again."""
        if self._task.status.get("phase") != RUNNING or self._report.get("done") or self._report.get("failed"):
            return
        try:
            attempt = self._report.get("attempt", 0) + 1
            if attempt > ATTEMPTS:
                raise JobFailed("Interrupted", f"given up after {ATTEMPTS} attempts: {self._report.get('error') or 'the agent has ended'}")
            await self._say({"attempt": attempt, "readyRound": 0})
            if self._task.side("order").get("seal"):
                await self._store_and_seal()
            else:
                await self._say(await self._own_job())
        except JobFailed as error:
            await self._say({"failed": True, "reason": error.reason, "error": str(error)})
        except (MooringsError, OSError, TimeoutError) as error:
            await self._say({"error": f"{self._node.name}: {reason_of(error)}", "readyRound": 0})
            raise

    async def _store_and_seal(self) -> None:
        """Store the volume once for each round of the capture. The set's leader is then told which backups to seal."""
        order = partial(self._task.side, "order")
        while True:
            await self._task.until(lambda: order().get("members") or order().get("round", 0) > self._report.get("storedRound", 0))
            if order().get("members"):
                options = {"name": order()["seal"], "members": order()["members"], "keep": self._task.spec.get("keep") or {}}
                return await self._say(await self._job("seal", options))
            self._round = order()["round"]
            result = await self._own_job()
            if result.get("failed"):
                return await self._say(result)
            await self._say(result | {"done": False, "storedRound": self._round})

    async def _own_job(self) -> Object:
        return await self._job(JOBS[self._task.object["kind"]], await self._orders.options())

    async def _job(self, name: str, options: Object) -> Object:
        order = {"job": name, "options": options, "repository": await self._orders.repository(), "place": await self._workplace()}
        async with copier(order) as process:
            while "progress" in (message := await process.answer()):
                await self._show(message["progress"])
                process.send({})  # the copier waits for this, so nothing is written before `begun` is stored
        return {"error": "", **message["result"]}

    async def _await_pause(self) -> None:
        """Return when the pods are paused, in the round that `_round` then names."""
        order = partial(self._task.side, "order")
        # A pause that an earlier attempt has reported as used may be over, whatever the order still says.
        await self._task.until(lambda: order().get("round", 0) > self._report.get("cutRound", 0))
        while True:
            self._round = order().get("round", 0)
            await self._say({"readyRound": self._round})
            await self._task.until(lambda: order().get("paused") or order().get("round") != self._round)
            if order().get("round") == self._round:
                return

    async def _workplace(self) -> Object:
        """Mount the volume, and return the fields of `job.Workplace`."""
        directory = self._node.volumes.pod_directory(uid_of(self._pod))
        place: Object = {"node": self._node.name, "scratch": str(directory / "restic"), "locks": str(directory.parents[1] / "backup-locks")}
        if not self._orders.volume_name():
            return place
        path = await self._mount()
        return place | {"volume": path, "root": await asyncio.to_thread(root_of, path)}

    async def _mount(self) -> str:
        """A cloud needs a while to attach a disk, which is no failed attempt."""
        async for _ in Attempts(MOUNT_SECONDS, Backoff(SHORT_SECONDS, 5.0)):
            try:
                return await mount(self._node, self._pod, self._orders.volume_name())
            except (MooringsError, OSError, TimeoutError) as error:
                failure = f"{self._node.name}: {reason_of(error)}"
                await self._say({"error": failure})
        raise JobFailed("MountFailed", f"the volume could not be mounted on {failure}")

    async def _show(self, fields: Object) -> None:
        if "ready" in fields:
            return await self._await_pause() if self._task.side("order").get("source") == "paused" else None
        if "cut" in fields:
            return await self._say({"cutRound": self._round}) if self._round else None
        if "begun" in fields or "checked" in fields:
            return await self._say(fields)
        with suppress(*AWAY):  # the job goes on
            await self._write(fields)

    async def _say(self, fields: Object) -> None:
        """Write status.mover, and wait for the API server if it is away. Raises ApiError."""
        while True:
            with suppress(*AWAY):
                return await self._write(fields)
            await asyncio.sleep(SHORT_SECONDS)

    async def _write(self, fields: Object) -> None:
        before = self._task.side("mover")
        self._report |= {name: value[:1024] if isinstance(value, str) else value for name, value in fields.items()}
        if self._report != before:
            await self._task.write("mover", dict(self._report), ("/status/phase", RUNNING))

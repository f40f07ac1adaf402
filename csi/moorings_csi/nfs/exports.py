"""Mounts volumes, and runs `worker` on exports. Source: nfs(5)."""

import asyncio
import json
import os
import signal
import sys
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from weakref import WeakValueDictionary

from moorings_core.base import programs
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import remote_mounts
from moorings_core.kernel.parent_death_signal import tied
from moorings_core.kernel.remote_mounts import RemoteMountError
from moorings_csi.errors import FailedPrecondition, NoSuchVolume, Unavailable

from . import handle, worker
from .directories import Listed
from .handle import Handle

SECONDS = {"create": 50.0, "size": 50.0, "amend": 50.0, "scan": 250.0, "delete": 3600.0}
"""A deletion that takes longer is continued by the next call"""
WORKERS_PER_SERVER = 4
ONE_ATTEMPT = "retry=0"
"""mount.nfs would otherwise retry for two minutes before it names the cause"""
NO_SUCH_PATH = "No such file or directory"
REFUSALS = (NO_SUCH_PATH, "access denied by server", "incorrect mount option")
"""What mount.nfs prints when waiting won't help"""
WORKER_OPTIONS = ("rw", "soft", "timeo=100", "retrans=2", "nolock", ONE_ATTEMPT)


class Exports:
    """options: of all mounts."""

    def __init__(self, options: Sequence[str]) -> None:
        self._options = options
        self._workers: WeakValueDictionary[str, asyncio.Semaphore] = WeakValueDictionary()

    async def mount(self, request: csi.NodeStageVolumeRequest) -> None:
        """Mount a volume at its staging path. Raises NoSuchVolume, RemoteMountError."""
        volume = handle.parse(request.volume_id)
        if volume is None:
            raise NoSuchVolume(f"no volume {request.volume_id!r}")
        options = [ONE_ATTEMPT, *self._options, *request.volume_capability.mount.mount_flags]
        try:
            await remote_mounts.mount(volume.data, Path(request.staging_target_path), "nfs", options, worker.MOUNT_SECONDS)
        except RemoteMountError as error:
            if NO_SUCH_PATH in str(error):
                raise NoSuchVolume(f"{volume.data} does not exist on the server") from error
            raise

    async def perform(self, action: worker.Action, volume: Handle, argument: object = 0) -> int | None:
        """Return the size of the volume if it exists after the action. Raises Unavailable, FailedPrecondition."""
        return (await self._work(action, volume, argument)).get("size")

    async def scan(self, export: Handle) -> list[Listed]:
        """Return the volumes on a handle's export. Raises Unavailable, FailedPrecondition."""
        return (await self._work("scan", export, None))["volumes"]

    async def _work(self, action: worker.Action, volume: Handle, argument: object) -> worker.Outcome:
        arguments = [action, volume.export, ",".join((*self._options, *WORKER_OPTIONS)), volume.directory, json.dumps(argument)]
        # As a slave, the namespace does not keep other volumes mounted that the node has unmounted.
        command = ["unshare", "--mount", "--propagation", "slave", sys.executable, "-P", "-m", worker.__name__, *arguments]
        slots = self._workers.setdefault(f"{action} {volume.server}", asyncio.Semaphore(WORKERS_PER_SERVER))
        try:
            async with slots, asyncio.timeout(SECONDS[action]):
                answer, errors = await _output(command)
        except TimeoutError:
            raise Unavailable(f"NFS export {volume.export}: no answer for {SECONDS[action]:g} s") from None
        outcome: worker.Outcome = json.loads(answer) if answer else worker.Outcome(unreachable="the worker failed")
        if "refused" in outcome:
            raise FailedPrecondition(f"NFS export {volume.export}: {outcome['refused']}")
        if "unreachable" in outcome:
            message = ": ".join(filter(None, (f"NFS export {volume.export}", outcome["unreachable"], errors)))
            # Only a final error tells the provisioner that nothing was made, so that the claim can be deleted.
            raise FailedPrecondition(message) if any(words in errors for words in REFUSALS) else Unavailable(message)
        return outcome


async def _output(command: Sequence[str]) -> tuple[bytes, str]:
    """Return what a process prints, and the end of its errors. Files, not pipes: a child that hangs in a mount would hold those open."""
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        process = await programs.start_async(
            tied(command),
            env={**os.environ, "LC_ALL": "C"},
            stdin=asyncio.subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
            start_new_session=True,
        )
        try:
            await process.wait()
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        output.seek(0)
        errors.seek(0)
        return output.read(), " ".join(errors.read()[-500:].decode(errors="replace").split())

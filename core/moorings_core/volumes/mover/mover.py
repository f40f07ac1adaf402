"""The life of one mover pod."""

import asyncio
from contextlib import suppress

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_MOVES
from moorings_core.ports.errors import Conflict, MooringsError, NotFound, reason_of
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of
from moorings_core.volumes.copier.errors import CopyFailed
from moorings_core.volumes.volume_backups import task_owner

from .backup_tasks import TaskMover
from .copier import copier
from .mounting import mount
from .node import MoverNode
from .sending import Sender
from .watched_move import WatchedMove


async def run(node: MoverNode, pod: Object) -> None:
    """Do the part of a move or a backup task until cancelled. A pod that its move does not name, as a user could make one, does nothing."""
    metadata, move = pod["metadata"], WatchedMove(node.client, pod)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(move.run())
        own = {"node": node.name, "pod": metadata["name"]}
        await move.until(lambda: any(own.items() <= side.items() for side in (move.side("source"), move.side("target"), move.status)))
        running = {"metadata": {"uid": metadata["uid"]}, "status": {"phase": "Running"}}
        await node.client.patch(PODS, metadata["name"], metadata["namespace"], running, subresource="status")
        if task_owner(pod):
            await TaskMover(node, pod, move).run()
        elif move.spec.get("dryRun"):
            await measure(node, pod, move)
        else:
            await (Sender(node, pod, move).run() if move.side("source")["pod"] == metadata["name"] else receive(node, pod, move))


async def end(node: MoverNode, pod: Object) -> None:
    """Start the held pods, release the volumes, and remove a deleted mover pod. Raises MooringsError, OSError."""
    metadata = pod["metadata"]
    claim = None if task_owner(pod) else await _claim_of(node, pod)
    users = node.users(metadata["namespace"], name_of(claim)) if claim else []
    if claim and await _is_for_one_pod(node, claim):
        await node.volumes.teardown(metadata["uid"])
    # They find the new volume staged while the mover still has it. Their own workers report and repeat what fails.
    waiting = [uid_of(user) for user in users if "deletionTimestamp" not in user["metadata"]]
    await asyncio.gather(*map(node.pods.resume, waiting), return_exceptions=True)
    await node.volumes.teardown(metadata["uid"])
    if claim:
        await _unpublish_former(node, claim, {uid_of(user) for user in users})
    with suppress(NotFound, Conflict):
        await node.client.delete(PODS, metadata["name"], metadata["namespace"], uid=metadata["uid"], grace=0)


async def _claim_of(node: MoverNode, pod: Object) -> Object | None:
    namespace = namespace_of(pod)
    try:
        move = await node.client.get(VOLUME_MOVES, WatchedMove.name_in(pod), namespace)
        return await node.client.get(PERSISTENT_VOLUME_CLAIMS, move["spec"]["claimName"], namespace)
    except NotFound:
        return None


async def _is_for_one_pod(node: MoverNode, claim: Object) -> bool:
    with suppress(NotFound):
        volume = await node.client.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "-")
        return "ReadWriteOncePod" in volume["spec"]["accessModes"]
    return False


async def _unpublish_former(node: MoverNode, claim: Object, pods: set[str]) -> None:
    """Take the volumes that a claim had before from the pods that go on with its new one."""
    for published in [each for each in node.csi.published() if each.pod_uid in pods and not each.inline]:
        if published.pv != claim["spec"].get("volumeName"):
            with suppress(NotFound):
                volume = await node.client.get(PERSISTENT_VOLUMES, published.pv)
                if (volume["spec"].get("claimRef") or {}).get("uid") == uid_of(claim):
                    await node.csi.teardown(published)


async def measure(node: MoverNode, pod: Object, move: WatchedMove) -> None:
    """Report what the old volume holds. Raises what another try may overcome, once it is in the status."""
    own = ("/status/source/pod", name_of(pod))
    try:
        path = await mount(node, pod, move.side("source")["volume"])
        await move.write("sender", {"round": 1}, own)
        async with copier({"measure": path}) as counting:
            await move.write("sender", {"round": 1, "contents": (await counting.answer())["result"]}, own)
    except (MooringsError, OSError, TimeoutError) as error:
        await move.write("sender", {"error": f"{node.name}: {reason_of(error)}"[:1024], "failed": isinstance(error, CopyFailed)}, own)
        if not isinstance(error, CopyFailed):
            raise


async def receive(node: MoverNode, pod: Object, move: WatchedMove) -> None:
    """Serve the new volume to the source's node until cancelled. Raises what ends that, once it is in the status.

    This runs on the new volume's node, if that is not the old volume's.
    """
    own = ("/status/target/pod", name_of(pod))
    try:
        path = await mount(node, pod, move.side("target")["volume"])
        order = {"receive": path, "address": node.address, "peer": move.side("source")["node"], "certificates": node.certificates}
        async with copier(order) as receiver:
            await move.write("receiver", {"address": node.address, "port": (await receiver.answer())["port"]}, own)
            await receiver.answer()
    except (MooringsError, OSError, TimeoutError) as error:
        await move.write("receiver", {"error": f"{node.name}: {reason_of(error)}"[:1024]}, own)
        raise

"""The `session` of an agent, which mounts the volumes and stops the pods' containers itself."""

import asyncio

from moorings_core.ports.objects import Object, uid_of

from .mounting import mount
from .node import MoverNode
from .session import AWAY, SHORT_SECONDS, Session
from .watched_move import WatchedMove

POLL_SECONDS = 0.1


class Sender(Session):
    """One session."""

    def __init__(self, node: MoverNode, pod: Object, move: WatchedMove) -> None:
        super().__init__(move)
        self._node, self._pod = node, pod

    async def _mount(self, volume: str) -> str:
        return await mount(self._node, self._pod, volume)

    async def _receiver(self) -> Object:
        move = self._move
        await move.until(lambda: move.side("receiver").get("port"))
        return move.side("receiver") | {"peer": move.side("target")["node"], "certificates": self._node.certificates}

    async def _stop_pods(self) -> None:
        node, move = self._node, self._move
        users = {uid_of(pod) for pod in node.users(move.namespace, move.spec["claimName"])}
        await asyncio.gather(*map(self._hold, users))
        volume = move.side("source")["volume"]
        while True:  # the containers of a pod that was deleted by force run on until its volumes are taken down
            known = {uid_of(pod) for pod in node.pods.pods.items.values()}
            if not any(each.pv == volume and each.pod_uid not in known for each in await asyncio.to_thread(list, node.csi.published())):
                return
            await asyncio.sleep(POLL_SECONDS)

    async def _hold(self, uid: str) -> None:
        """Stop a pod, once the API server is back. A new session would pause it a second time."""
        while True:
            try:
                return await self._node.pods.hold(uid)
            except AWAY:
                await asyncio.sleep(SHORT_SECONDS)
                if not self._is_final():
                    raise

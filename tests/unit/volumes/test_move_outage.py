"""The API server goes away just when a move has to stop its pod, which first reports that it is not Ready."""

import asyncio
from types import SimpleNamespace

import pytest

from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.volumes.mover.sending import Sender


class Move:
    """Holds the pods as soon as its sender has converged."""

    namespace = "shop"

    def __init__(self):
        self.object = {"metadata": {"resourceVersion": "1"}}
        self.spec = {"claimName": "data", "discardChanges": True}
        self.status = {"phase": "Copying", "attempt": 1, "source": {"volume": "old"}}
        self.verified = asyncio.Event()

    def side(self, name):
        return self.status.get(name, {})

    async def until(self, condition, seconds=None):
        if not condition():
            await asyncio.Event().wait()

    async def write(self, part, value, expected):
        self.status[part] = dict(value)
        if value.get("converged"):
            self.status |= {"phase": "Holding", "session": value["session"]}
        if "verifiedAttempt" in value:
            self.verified.set()


def sender_of(move, hold):
    pods = SimpleNamespace(hold=hold, pods=SimpleNamespace(items={}))
    node = SimpleNamespace(pods=pods, users=lambda *claim: [{"metadata": {"uid": "db"}}], csi=SimpleNamespace(published=list))
    return Sender(node, {}, move)


async def test_the_same_session_stops_the_pod_when_the_server_is_back():
    move = Move()
    calls = []

    async def hold(uid):
        calls.append(uid)
        if len(calls) == 1:
            raise ServiceUnavailable("connection refused")

    async with asyncio.TaskGroup() as tasks:
        session = tasks.create_task(sender_of(move, hold).run())
        await move.verified.wait()
        session.cancel()
    assert calls == ["db", "db"]


async def test_nothing_is_verified_if_the_move_has_released_the_pod_meanwhile():
    move = Move()

    async def hold(uid):
        move.status |= {"phase": "Copying", "attempt": 2}
        raise ServiceUnavailable("connection refused")

    with pytest.raises(ServiceUnavailable):
        await sender_of(move, hold).run()
    assert not move.verified.is_set()

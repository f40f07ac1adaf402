"""A storage backend that hangs blocks neither its caller nor the next swap."""

import asyncio
import threading
from types import SimpleNamespace

import pytest

from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.config import backend_calls
from moorings_core.config.backends import BrokenBackend
from moorings_core.ports.objects import name_of
from moorings_core.swaps.requests import create_swap, run_swap
from moorings_core.swaps.storage import node
from moorings_core.swaps.storage.steps import StorageSteps
from moorings_testing import until

from .world import swap_world


@pytest.fixture
def hang():
    released = threading.Event()
    yield released.wait
    released.set()


async def test_a_blocking_call_has_a_time_limit(hang, monkeypatch):
    monkeypatch.setattr(backend_calls, "CALL_SECONDS", 0.01)
    with pytest.raises(BrokenBackend, match="'vendor' has not answered"):
        await backend_calls.call_backend("vendor", hang)


async def test_a_driver_whose_clean_up_hangs_can_be_cancelled(monkeypatch):
    async def driver():
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.Event().wait()

    monkeypatch.setattr(backend_calls, "STOP_SECONDS", 0.01)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(backend_calls.run_component("vendor", driver()), 0.01)


async def test_a_node_answers_the_next_swap_while_a_cancelled_check_hangs(hang, monkeypatch):
    checked = []

    def check(port, backend, parameters):
        checked.append(backend)
        if backend == "image":
            hang()

    monkeypatch.setattr(node, "check", check)
    async with swap_world("storage: []", nodes=()) as world:
        world.steps["storage"] = StorageSteps()
        await world.add_node("n1")
        context = SimpleNamespace(client=world.client, name="n1", config=await world.config())
        world.tasks["n1"] = asyncio.create_task(node.StorageDrivers(context, SimpleNamespace(on_registered=[], drivers={})).run())
        spec = {"port": "storage", "name": "new", "dryRun": True}
        hanging = await create_swap(world.client, spec | {"backend": "image"})
        await until(lambda: checked, "the check has begun")
        await world.client.delete(BACKEND_SWAPS, name_of(hanging))
        await run_swap(world.client, spec | {"backend": "hostpath"})
    assert checked == ["image", "hostpath"]

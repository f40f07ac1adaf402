"""The swap controller on a real API in memory, with nodes that follow directives as a test tells them."""

import asyncio
from contextlib import asynccontextmanager

from moorings_core.base.release import VERSION
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS, NODES
from moorings_core.config import load_text
from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.choice import PATHS
from moorings_core.swaps.controller import SwapController
from moorings_core.swaps.follower import SwapFollower
from moorings_core.swaps.steps import Steps
from moorings_core.swaps.stored_file import edit_file, read_file
from moorings_testing import config_map, in_memory_api, node, until


class World:
    """`answers[node, port, stage]` is a node's error, or an Event that it waits for."""

    def __init__(self, api):
        self.api = api
        self.client = api.client
        self.steps = dict.fromkeys(PATHS, Steps())
        self.answers = {}
        self.assignments = {}
        self.stages = []
        self.tasks = {}

    def start_controller(self):
        self.tasks["controller"] = asyncio.create_task(SwapController(self.client, self.steps, EventRecorder(self.client, "test")).run())

    def start_agent(self, name):
        self.tasks[name] = asyncio.gather(*(self._follow(name, port) for port in PATHS))

    async def stop(self, name):
        task = self.tasks.pop(name)
        assert task.cancel(), task.exception()
        await asyncio.gather(task, return_exceptions=True)

    async def add_node(self, name, version=f"v1.37.2+moorings.{VERSION}"):
        await self.api.create(node(name))
        await self.set_status(name, nodeInfo={"kubeletVersion": version})

    async def set_status(self, name, **status):
        await self.client.patch(NODES, name, "", {"status": status}, subresource="status")

    async def config(self):
        return load_text(await read_file(self.client))

    async def status(self, swap):
        return (await self.client.get(BACKEND_SWAPS, swap["metadata"]["name"])).get("status", {})

    def hold(self, *place):
        self.answers[place] = asyncio.Event()
        return self.answers[place]

    async def reached(self, *place):
        await until(lambda: place in self.stages, f"{place}", timeout=10)

    async def _follow(self, name, port):
        async with SwapFollower(self.client, port, name) as follower:
            while True:
                assignment = self.assignments[name, port] = await follower.assignment()
                place = (name, port, assignment.stage)
                if assignment.stage and place not in self.stages:
                    self.stages.append(place)
                answer = self.answers.get(place, "")
                if isinstance(answer, asyncio.Event):
                    await _any_of(answer, follower.changed)
                    if not answer.is_set():
                        continue
                    answer = ""
                await follower.report(assignment, answer)
                await follower.changed.wait()


async def _any_of(*events):
    waits = [asyncio.create_task(event.wait()) for event in events]
    try:
        await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for wait in waits:
            wait.cancel()


@asynccontextmanager
async def swap_world(text="", nodes=("n1", "n2")):
    async with in_memory_api() as api:
        world = World(api)
        await api.create(*(crd for _, crd in backend_swap_crd.objects()))
        await create_missing(api.client, [(CONFIG_MAPS, config_map("moorings", namespace="kube-system"))])
        await edit_file(api.client, lambda _: text)
        for name in nodes:
            await world.add_node(name)
            world.start_agent(name)
        world.start_controller()
        try:
            yield world
        finally:
            for name in list(world.tasks):
                await world.stop(name)

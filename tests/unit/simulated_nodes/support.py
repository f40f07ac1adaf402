"""A simulation that runs during a block, and waits for its pods."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager

import yaml

from moorings_core.client.resources import EVENTS, PODS
from moorings_core.config import load_text
from moorings_core.kubernetes.simulated_nodes.pod_status import is_true
from moorings_core.kubernetes.simulated_nodes.simulator import simulate
from moorings_testing import until


def config(*groups, owner="moorings", **simulation):
    nodes = [{"runtime": "simulated", **group} for group in groups or ({"count": 2},)]
    return load_text(yaml.safe_dump({"metadata": {"name": owner}, "lab": {"nodes": nodes, "simulation": simulation}}))


@asynccontextmanager
async def simulating(api, *groups, **simulation):
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(simulate(api.client, config(*groups, **simulation), getattr(api, "https", None)))
        yield
        task.cancel()


async def seen(api, resource, name, holds=bool, namespace=None):
    """Return an object once something holds of it."""

    async def look():
        found = await api.client.get(resource, name, namespace or ("default" if resource.namespaced else ""))
        return holds(found) and found

    return await until(look, f"{resource.kind} {name}", timeout=10)


async def in_phase(api, name, phase):
    return await seen(api, PODS, name, lambda pod: pod["status"]["phase"] == phase)


async def ready(api, name, resource=PODS):
    return await seen(api, resource, name, lambda obj: is_true(obj, "Ready"))


async def failure(api, words):
    """Wait for an event SimulationFailed with these words."""

    async def look():
        return any(each["reason"] == "SimulationFailed" and words in each["message"] for each in (await api.client.list(EVENTS)).items)

    await until(look, f"an event with {words}", timeout=10)


async def names(api, resource):
    return {each["metadata"]["name"] for each in (await api.client.list(resource)).items}


async def only(api, resource, *wanted):
    """Wait until a collection has just these objects."""

    async def look():
        return await names(api, resource) == set(wanted)

    await until(look, f"{resource.plural} are {wanted}", timeout=10)

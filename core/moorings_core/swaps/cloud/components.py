"""The component of a cloud on a server or a node, which sees only its own addresses in Services."""

import asyncio
import json
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from moorings_core.base.supervise import Run
from moorings_core.client.cloud_view import CloudView
from moorings_core.config.backend_calls import call_backend, rehearse_create, run_component
from moorings_core.config.backends import create, load
from moorings_core.ports.backend import Component
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.follower import Assignment


async def component_of(context: NodeContext | ServerContext, cloud: CloudConfig, *, leaving: bool = False) -> Component | None:
    """Return a new component, which touches nothing before it runs. Raises what the backend raises."""
    return await _component_with(CloudView(context.client, cloud.backend, leaving=leaving), context, cloud)


async def trial_component(context: NodeContext | ServerContext, cloud: CloudConfig) -> Component | None:
    """Like `component_of`, for the target of a swap, whose `create` may block."""
    await rehearse_create("cloud", cloud.backend, replace(context, config=replace(context.config, cloud=cloud)), cloud.parameters)
    return await component_of(context, cloud)


async def _component_with(view: CloudView, context: NodeContext | ServerContext, cloud: CloudConfig) -> Component | None:
    await call_backend(cloud.backend, partial(load, "cloud", cloud.backend))  # an import may take long
    return create("cloud", cloud.backend, replace(context, client=view, config=replace(context.config, cloud=cloud)), cloud.parameters)


async def run_cloud(
    context: NodeContext | ServerContext, cloud: CloudConfig, elect: Callable[[Run], Run] = lambda run: run, *, leaving: bool = False
) -> None:
    """Run a cloud's component until cancelled; where it has none, do nothing until then."""
    component = await component_of(context, cloud, leaving=leaving)
    await (asyncio.Event().wait() if component is None else run_component(cloud.backend, elect(component.run)()))


async def run_on_node(
    context: NodeContext, cloud: CloudConfig, view: CloudView, on_start: Callable[[Component | None], None] = lambda component: None
) -> None:
    """Like `run_cloud`, with a view that the caller keeps up to date."""
    component = await _component_with(view, context, cloud)
    on_start(component)
    await (asyncio.Event().wait() if component is None else run_component(cloud.backend, component.run()))


def cloud_of(choice: Choice) -> CloudConfig:
    """Return a choice as backends get it."""
    return CloudConfig(choice.backend, choice.parameters)


def with_passwords(cloud: CloudConfig, assignment: Assignment) -> CloudConfig:
    """Return a cloud of the annotations, which have no passwords, as the assignment has it."""
    directive = assignment.directive
    choices = (assignment.active, *((directive.target, directive.source) if directive else ()))
    return next((cloud_of(choice) for choice in choices if cloud_of(assignment.section.split_passwords(choice)[0]) == cloud), cloud)


def identity(cloud: CloudConfig) -> str:
    """Return a key that changes when the component has to start again."""
    return json.dumps([cloud.backend, dict(cloud.parameters)], sort_keys=True, default=str)

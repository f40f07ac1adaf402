"""What the controllers would do in a cloud, and what is there that no Service needs."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.plan import Step
from moorings_cloud.engine.provider import ClusterView
from moorings_core.client.resources import SERVICES
from moorings_core.ports.errors import reason_of
from moorings_core.ports.objects import Object

from .context import Cloud
from .member_lists import MemberLists
from .nodes import Facts, balanced_facts, routed_facts
from .route_controller import ROUTES
from .services import classes_of, stack_of, wants_load_balancer
from .shared_resources import CLUSTER, SharedResources


@dataclass(frozen=True, slots=True)
class Survey:
    """steps and problems: by stack, what would be done, and why something can't be; orphans: resources of stacks without a Service."""

    cloud: str
    cluster: str
    steps: Mapping[str, Sequence[Step]]
    problems: Mapping[str, str]
    orphans: Sequence[Observed]


async def survey(cloud: Cloud, *, routes: bool) -> Survey:
    """Read what exists, and plan everything. Changes nothing. Raises CloudError, ApiError."""
    await cloud.stacks.refresh()
    facts = await cloud.stacks.call(cloud.provider.read_facts)
    services = (await cloud.client.list(SERVICES)).items  # after the cloud: what was made meanwhile has its Service in the list
    view = ClusterView(cloud.cluster, cloud.name, _nodes(cloud, balanced_facts(cloud.provider.name)), facts)
    desired = _desired(cloud, services, view)
    routed = _nodes(cloud, routed_facts(cloud.provider.name)) if routes else []
    desired[ROUTES] = lambda: cloud.provider.routes(routed, view) if routed else ()
    steps, problems = dict[str, Sequence[Step]](), dict[str, str]()
    for stack, build in desired.items():
        try:
            if found := cloud.stacks.plan(stack, build()):
                steps[stack] = found
        except Exception as error:  # a Service that the provider can't build costs only its own line
            problems[stack] = reason_of(error)
    known = {stack_of(service) for service in services} | {CLUSTER, ROUTES}
    orphans = [
        each for stack in sorted(cloud.stacks.inventory.stacks) if stack not in known for each in cloud.stacks.inventory.stack(stack)
    ]
    return Survey(cloud.provider.name, cloud.cluster, steps, problems, orphans)


def _desired(cloud: Cloud, services: Sequence[Object], view: ClusterView) -> dict[str, Callable[[], Sequence[Resource]]]:
    """Return what builds each stack: that of shared resources first, () for Services that are to have no load balancer."""
    shared = SharedResources(cloud.provider, cloud.stacks, MemberLists(cloud.stacks), lambda: view, lambda error: None)
    found: dict[str, Callable[[], Sequence[Resource]]] = {CLUSTER: shared.desired}
    for service in services:
        stack = stack_of(service)
        if wants_load_balancer(service, classes_of(cloud.provider)):
            shared.use(stack, service)
            found[stack] = lambda service=service: cloud.provider.load_balancer(service, view)  # type: ignore[misc]
        elif stack in cloud.stacks.inventory.stacks:
            found[stack] = tuple
    return found


def _nodes(cloud: Cloud, facts: Facts) -> list[Object]:
    return [node for _, node in sorted(cloud.nodes.items.items()) if facts(node) is not None]

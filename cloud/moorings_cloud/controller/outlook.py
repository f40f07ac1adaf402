"""What a cloud's controllers would do to the load balancers in use, for a swap of their parameters. Changes nothing."""

from collections.abc import Sequence
from functools import partial

from moorings_cloud.engine.plan import Step
from moorings_core.client.cloud_view import addresses_of, ingress_of
from moorings_core.client.resources import SERVICES
from moorings_core.ports.cloud import Outlook
from moorings_core.ports.objects import Object, key_of

from .context import Cloud
from .nodes import is_of
from .services import classes_of, stack_of, wants_load_balancer
from .survey import Survey, survey

FIREWALL = "firewall"
"""The type of the resources that admit traffic"""


async def outlook(cloud: Cloud, *, routes: bool) -> Outlook:
    """Raises CloudError, ApiError."""
    found = await survey(cloud, routes=routes)
    services = [service for service in (await cloud.client.list(SERVICES)).items if ingress_of(service)]
    kept = {key_of(service): _kept_addresses(cloud, found, service) for service in services}
    unadmitted = [stack for stack in sorted(found.steps) if _loses_firewall_rules(cloud, stack, found.steps[stack])]
    return Outlook(sorted(found.steps), {**found.problems, **await _mismatched_nodes(cloud)}, kept, unadmitted)


async def _mismatched_nodes(cloud: Cloud) -> dict[str, str]:
    provider = cloud.provider
    nodes = [node for node in cloud.nodes.items.values() if is_of(node, provider.name)]
    if not nodes:
        return {}
    reasons = await cloud.stacks.call(partial(provider.mismatched, nodes))
    return {f"node {name}": reason for name, reason in sorted(reasons.items())}


def _loses_firewall_rules(cloud: Cloud, stack: str, steps: Sequence[Step]) -> bool:
    present = {resource.key for resource in cloud.stacks.inventory.stack(stack)}
    deleted = {step.key for step in steps if step.verb == "delete"}
    future = (present - deleted) | {step.key for step in steps if step.verb != "delete"}
    return bool(future) and any(key.type == FIREWALL for key in present) and all(key.type != FIREWALL for key in future)


def _kept_addresses(cloud: Cloud, found: Survey, service: Object) -> list[str]:
    """An address stays if the Service asks for it, or if a resource that has it is not deleted."""
    if not wants_load_balancer(service, classes_of(cloud.provider)):
        return []
    stack = stack_of(service)
    addresses = addresses_of(service)
    if stack not in found.steps:
        return addresses
    deleted = {step.key for step in found.steps[stack] if step.verb == "delete"}
    staying = [resource for resource in cloud.stacks.inventory.stack(stack) if resource.key not in deleted]
    held = {service["spec"].get("loadBalancerIP"), *(output for resource in staying for output in resource.outputs.values())}
    return [address for address in addresses if address in held]

"""The annotations that say which of a Service's addresses belong to which cloud; `client/cloud_view.py` reads them."""

import json
from collections.abc import Sequence

from moorings_core.client.cloud_view import ADDRESSES, LEFT, addresses_by_cloud, ingress_of
from moorings_core.client.resources import SERVICES
from moorings_core.ports.client import Client, Patch
from moorings_core.ports.cloud import ready_condition
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, annotations_of, name_of, namespace_of, status_of


async def mark_addresses(client: Client, cloud: str) -> None:
    """Note on all Services which addresses are those of the cloud in use. Raises ApiError."""
    patches = []
    for service in (await client.list(SERVICES)).items:
        known = addresses_by_cloud(service)
        others = [entry for entries in known.values() for entry in entries]
        own = [entry for entry in ingress_of(service) if entry not in others or entry in known.get(cloud, ())]
        if own and is_served(service, cloud):
            patches.append(_annotated(service, {ADDRESSES: json.dumps(known | {cloud: own}), LEFT: None}))
    await _commit(client, patches)


async def unmark(client: Client) -> None:
    """Take the marks off all Services: every address is that of the one cloud again. Raises ApiError."""
    services = [service for service in (await client.list(SERVICES)).items if ADDRESSES in annotations_of(service)]
    await _commit(client, [_annotated(service, {ADDRESSES: None, LEFT: None}) for service in services])


def is_served(service: Object, cloud: str) -> bool:
    """Whether a Service leaves its load balancer to a cloud. One with a class that is not the cloud's has it from another controller."""
    conditions = {condition["type"] for condition in status_of(service).get("conditions") or ()}
    return service["spec"].get("loadBalancerClass") in (None, "", f"moorings.dev/{cloud}") or ready_condition(cloud) in conditions


def _annotated(service: Object, annotations: Object) -> Patch:
    return Patch(SERVICES, namespace_of(service), name_of(service), {"metadata": {"annotations": annotations}})


async def _commit(client: Client, patches: Sequence[Patch]) -> None:
    for result in await client.commit(patches) if patches else ():
        if isinstance(result, ApiError) and not isinstance(result, NotFound):
            raise result

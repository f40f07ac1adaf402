"""What the controller creates at its start where it is missing: the CRDs, its namespace, an IngressClass and a GatewayClass.

What exists is left as it is, so CRDs of another version or channel can be applied over these. Only standard CRDs of this
version are replaced, when the experimental channel is chosen: the way back would drop fields of stored routes.
"""

import asyncio

from moorings_core.client.lookup import get_or_create
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.gateway import CLASS, CONTROLLER, NAMESPACE
from moorings_core.ports.objects import Object, Resource, annotations_of, name_of
from moorings_gateway.crds.definitions import channel_of, definitions
from moorings_gateway.resources import GATEWAY_CLASSES, GROUP, INGRESS_CLASSES

from .classes import IS_DEFAULT

ESTABLISHED_SECONDS = 60
POLL_SECONDS = 0.05
BUNDLE = f"{GROUP}/bundle-version"


async def install(client: Client, channel: str) -> str:
    """Create what is missing; return the channel that HTTPRoute has. Raises ApiError, TimeoutError."""
    await _ensure(client, NAMESPACES, {"metadata": {"name": NAMESPACE}})
    classes = (await client.list(INGRESS_CLASSES)).items
    is_first = not any(annotations_of(each).get(IS_DEFAULT) == "true" for each in classes)
    metadata = {"name": CLASS, "annotations": {IS_DEFAULT: "true"} if is_first else {}}
    await _ensure(client, INGRESS_CLASSES, {"metadata": metadata, "spec": {"controller": CONTROLLER}})
    wanted = await asyncio.to_thread(definitions, channel)
    for definition in wanted:
        await _ensure(client, CUSTOM_RESOURCE_DEFINITIONS, definition)
        if channel == "experimental":
            await _replace_standard(client, definition)
    async with asyncio.timeout(ESTABLISHED_SECONDS):
        for spec in (each["spec"] for each in wanted):
            await _served(client, Resource(spec["group"], "v1", spec["names"]["plural"], spec["names"]["kind"], False))
    await _ensure(client, GATEWAY_CLASSES, {"metadata": {"name": CLASS}, "spec": {"controllerName": CONTROLLER}})
    return channel_of(await client.get(CUSTOM_RESOURCE_DEFINITIONS, f"httproutes.{GROUP}"))


async def _replace_standard(client: Client, wanted: Object) -> None:
    present, annotations = await client.get(CUSTOM_RESOURCE_DEFINITIONS, name_of(wanted)), wanted["metadata"]["annotations"]
    if channel_of(present) == "standard" and present["metadata"]["annotations"].get(BUNDLE) == annotations[BUNDLE]:
        patch = {"metadata": {"annotations": annotations}, "spec": wanted["spec"]}
        await client.patch(CUSTOM_RESOURCE_DEFINITIONS, name_of(wanted), "", patch)


async def _ensure(client: Client, resource: Resource, obj: Object) -> None:
    await get_or_create(client, resource, {"apiVersion": resource.api_version, "kind": resource.kind, **obj})


async def _served(client: Client, resource: Resource) -> None:
    while True:
        try:
            await client.list(resource, limit=1)
            return
        except NotFound:
            await asyncio.sleep(POLL_SECONDS)

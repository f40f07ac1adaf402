"""CustomResourceDefinitions for MetalLB's kinds. Those that a real MetalLB has installed are used as they are."""

import asyncio

from moorings_cloud.metal import pool_definition
from moorings_cloud.metal.pool_definition import COUNT, TEXT, ensure_definition, fields, selector
from moorings_core.client.lookup import get_or_create
from moorings_core.client.resources import NAMESPACES
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, Resource

GROUP = "metallb.io"
NAMESPACE = "metallb-system"
"""Objects in other namespaces are ignored, as by MetalLB: their authors need not be administrators"""
POOLS = Resource(GROUP, "v1beta1", "ipaddresspools", "IPAddressPool", True)
L2_ADVERTISEMENTS = Resource(GROUP, "v1beta1", "l2advertisements", "L2Advertisement", True)
BGP_ADVERTISEMENTS = Resource(GROUP, "v1beta1", "bgpadvertisements", "BGPAdvertisement", True)
PEERS = Resource(GROUP, "v1beta2", "bgppeers", "BGPPeer", True)
BFD_PROFILES = Resource(GROUP, "v1beta1", "bfdprofiles", "BFDProfile", True)
COMMUNITIES = Resource(GROUP, "v1beta1", "communities", "Community", True)
SIGNATURE = "MetalLB's configuration, as served by the cloud backend metal of moorings."
"""Marks a schema as ours. Unlike a label, it disappears when MetalLB's own definition is applied over it"""
MAX_ITEMS = 256
KEEP_UNKNOWN = {"x-kubernetes-preserve-unknown-fields": True}
"""A field of a later MetalLB may be a restriction, so it has to be seen instead of pruned"""
FLAG = {"type": "boolean"}


def _list(items: Object) -> Object:
    return {"type": "array", "items": items, "maxItems": MAX_ITEMS}


_ADVERTISEMENT = {
    "ipAddressPools": _list(TEXT),
    **dict.fromkeys(("ipAddressPoolSelectors", "nodeSelectors", "serviceSelectors"), _list(selector())),
}
SPECS: dict[Resource, Object] = {
    POOLS: pool_definition.definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"],
    L2_ADVERTISEMENTS: {
        **_ADVERTISEMENT,
        "interfaces": _list(TEXT),
        "preferredNodeSelectors": _list(fields({"weight": COUNT, "preference": selector()})),
    },
    BGP_ADVERTISEMENTS: {
        **_ADVERTISEMENT,
        **dict.fromkeys(("aggregationLength", "aggregationLengthV6", "localPref"), COUNT),
        **dict.fromkeys(("communities", "peers"), _list(TEXT)),
    },
    PEERS: {
        **dict.fromkeys(("myASN", "peerASN", "localASN", "peerPort"), COUNT),
        **dict.fromkeys(("peerAddress", "sourceAddress", "interface", "vrf", "dynamicASN", "routerID", "password", "bfdProfile"), TEXT),
        **dict.fromkeys(("holdTime", "keepaliveTime", "connectTime"), TEXT),
        **dict.fromkeys(("enableGracefulRestart", "ebgpMultiHop", "disableMP", "dualStackAddressFamily"), FLAG),
        "nodeSelectors": _list(selector()),
        "passwordSecret": fields({"name": TEXT, "namespace": TEXT}),
    },
    BFD_PROFILES: {
        **dict.fromkeys(("receiveInterval", "transmitInterval", "detectMultiplier", "echoInterval", "minimumTtl"), COUNT),
        **dict.fromkeys(("echoMode", "passiveMode"), FLAG),
    },
    COMMUNITIES: {"communities": _list(fields({"name": TEXT, "value": TEXT}))},
}
"""The fields of each kind's spec"""


def definition(resource: Resource) -> Object:
    """Return the definition of one kind."""
    template = pool_definition.definition()
    version = template["spec"]["versions"][0]
    properties = version["schema"]["openAPIV3Schema"]["properties"] | {"spec": fields(SPECS[resource]) | KEEP_UNKNOWN}
    if resource != POOLS:
        del version["additionalPrinterColumns"]
        properties["status"] = {"type": "object"}
    version |= {"name": resource.version, "schema": {"openAPIV3Schema": fields(properties) | {"description": SIGNATURE}}}
    names = {"plural": resource.plural, "singular": resource.kind.lower(), "kind": resource.kind, "listKind": f"{resource.kind}List"}
    spec = {"group": GROUP, "names": names, "scope": "Namespaced", "versions": [version]}
    return template | {"metadata": {"name": f"{resource.plural}.{GROUP}"}, "spec": spec}


def is_ours(stored: Object) -> bool:
    """Whether a definition in the cluster was written by moorings."""
    return all(version["schema"]["openAPIV3Schema"].get("description") == SIGNATURE for version in stored["spec"]["versions"])


async def install(client: Client) -> bool:
    """Create the namespace and the missing definitions; return whether that of the pools is ours. Raises ApiError."""
    # The Helm chart creates the namespace, and grants no right to create one.
    await get_or_create(client, NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})
    async with asyncio.TaskGroup() as group:
        tasks = {resource: group.create_task(ensure_definition(client, definition(resource), is_ours)) for resource in SPECS}
    return is_ours(tasks[POOLS].result())

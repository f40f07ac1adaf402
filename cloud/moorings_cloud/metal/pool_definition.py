"""The CustomResourceDefinition of IPAddressPool: pools that can change while the cluster runs.

Fields of spec and the counts of the status are those of MetalLB's IPAddressPool (metallb.io/v1beta1), so that a manifest needs another
apiVersion only. The group is another one: MetalLB may be installed in the same cluster.
"""

import asyncio
from collections.abc import Callable

from moorings_core.base.log import get_logger
from moorings_core.client.lookup import find
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from moorings_core.ports.client import Client
from moorings_core.ports.conditions import is_true
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, NotFound
from moorings_core.ports.objects import Object, Resource, name_of

log = get_logger(__name__)
GROUP = "metal.moorings.dev"
VERSION = "v1beta1"
POOLS = Resource(GROUP, VERSION, "ipaddresspools", "IPAddressPool", False)
RETRY_SECONDS = 2.0
POLL_SECONDS = 0.05
TEXT: Object = {"type": "string"}
COUNT: Object = {"type": "integer", "format": "int64"}


def definition() -> Object:
    """Return the definition."""
    names = {"plural": POOLS.plural, "singular": "ipaddresspool", "kind": POOLS.kind, "listKind": "IPAddressPoolList"}
    schema = fields({"apiVersion": TEXT, "kind": TEXT, "metadata": {"type": "object"}, "spec": _spec(), "status": _status()}, "spec")
    columns = [
        _column("Auto Assign", ".spec.autoAssign", "boolean"),
        _column("Avoid Buggy IPs", ".spec.avoidBuggyIPs", "boolean"),
        _column("Addresses", ".spec.addresses"),
        _column("Assigned", ".status.assignedIPv4", "integer"),
        _column("Available", ".status.availableIPv4", "integer"),
        _column("Ready", ".status.conditions[?(@.type=='Ready')].status"),
    ]
    version = {
        "name": VERSION, "served": True, "storage": True, "schema": {"openAPIV3Schema": schema},
        "subresources": {"status": {}}, "additionalPrinterColumns": columns,
    }  # fmt: skip
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{POOLS.plural}.{GROUP}"},
        "spec": {"group": GROUP, "names": names, "scope": "Cluster", "versions": [version]},
    }


def _spec() -> Object:
    selectors = {"type": "array", "items": selector()}
    allocation = fields(
        {
            "priority": {
                "type": "integer",
                "description": "The pool with the lowest number is used first, and a pool without a number is used last.",
            },
            "namespaces": {"type": "array", "items": TEXT, "description": "Names of the namespaces that the pool is for."},
            "namespaceSelectors": {**selectors, "description": "Labels of the namespaces that the pool is for."},
            "serviceSelectors": {**selectors, "description": "Labels of the Services that the pool is for."},
        }
    )
    addresses = {"type": "array", "items": TEXT, "minItems": 1, "description": 'Ranges: CIDRs, or "first-last".'}
    auto = {
        "type": "boolean",
        "default": True,
        "description": "Whether Services that request neither a pool nor an address may get an address from this pool.",
    }
    buggy = {"type": "boolean", "default": False, "description": "Whether IPv4 addresses that end with .0 or .255 are left out."}
    return fields({"addresses": addresses, "autoAssign": auto, "avoidBuggyIPs": buggy, "serviceAllocation": allocation}, "addresses")


def selector() -> Object:
    """Return the schema of a label selector."""
    expression = fields({"key": TEXT, "operator": TEXT, "values": {"type": "array", "items": TEXT}}, "key", "operator")
    labels = {"type": "object", "additionalProperties": TEXT}
    return fields({"matchLabels": labels, "matchExpressions": {"type": "array", "items": expression}})


def _status() -> Object:
    counts = dict.fromkeys(("assignedIPv4", "assignedIPv6", "availableIPv4", "availableIPv6"), COUNT)
    when = {"type": "string", "format": "date-time"}
    condition = fields(
        {"type": TEXT, "status": TEXT, "reason": TEXT, "message": TEXT, "observedGeneration": COUNT, "lastTransitionTime": when},
        "type",
        "status",
    )
    listed = {"type": "array", "items": condition, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"]}
    return fields({**counts, "conditions": listed})


def fields(properties: Object, *required: str) -> Object:
    """Return the schema of an object."""
    return {"type": "object", "properties": properties} | ({"required": list(required)} if required else {})


def _column(name: str, path: str, kind: str = "string") -> Object:
    return {"name": name, "jsonPath": path, "type": kind}


async def ensure_definition(
    client: Client, wanted: Object | None = None, is_ours: Callable[[Object], bool] = lambda stored: True
) -> Object:
    """Create a definition (by default that of pools), or update it if it is ours. Return it once it is served; retried until then."""
    wanted = wanted or definition()
    name = name_of(wanted)
    while True:
        try:
            await _write(client, wanted, is_ours)
            while not is_true(stored := await client.get(CUSTOM_RESOURCE_DEFINITIONS, name), "Established"):
                await asyncio.sleep(POLL_SECONDS)
            return stored
        except (AlreadyExists, Conflict, NotFound):
            await asyncio.sleep(POLL_SECONDS)  # somebody else writes it, too
        except (ApiError, OSError, TimeoutError) as error:
            log.warning("creating a CustomResourceDefinition failed, retrying", name=name, error=str(error), retry=RETRY_SECONDS)
            await asyncio.sleep(RETRY_SECONDS)


async def _write(client: Client, wanted: Object, is_ours: Callable[[Object], bool]) -> None:
    stored = await find(client, CUSTOM_RESOURCE_DEFINITIONS, name_of(wanted))
    if stored is None:
        await client.create(CUSTOM_RESOURCE_DEFINITIONS, wanted)
        return
    if stored["spec"]["versions"] != wanted["spec"]["versions"] and is_ours(stored):
        await client.update(CUSTOM_RESOURCE_DEFINITIONS, {**stored, "spec": {**stored["spec"], "versions": wanted["spec"]["versions"]}})

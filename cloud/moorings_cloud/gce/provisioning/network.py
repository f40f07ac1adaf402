"""The network of a cluster as resources of the engine. Pure.

Sources: "VPC firewall rules" (source tags match only a machine's primary address, so pod ranges are listed) and "Cloud NAT overview".
"""

from __future__ import annotations

from typing import Any

from moorings_cloud.engine.model import Reference, Resource, Spec
from moorings_cloud.gce.paths import Json, path_of, plain_range, url_of
from moorings_cloud.gce.resources import Kind

from .blueprint import Blueprint

STACK = "network"
ADDRESS_STACK = "server addresses"
SSH_PORT = 22


def _write_subnetwork(spec: Spec) -> Json:
    secondary = [{"rangeName": name, "ipCidrRange": cidr} for name, cidr in spec.get("secondaryRanges", {}).items()]
    body: Json = {"secondaryIpRanges": secondary} if secondary else {}
    if "range" in spec:
        body |= {"network": url_of(spec["network"]), "ipCidrRange": spec["range"], "privateIpGoogleAccess": True}
    return body


def _read_subnetwork(subnetwork: Json) -> dict[str, Any]:
    secondary = {entry["rangeName"]: entry["ipCidrRange"] for entry in subnetwork.get("secondaryIpRanges", ())}
    return {"network": path_of(subnetwork["network"]), "range": subnetwork["ipCidrRange"], "secondaryRanges": secondary}


def _write_router(spec: Spec) -> Json:
    nat = {"name": "nat", "natIpAllocateOption": "AUTO_ONLY", "sourceSubnetworkIpRangesToNat": "ALL_SUBNETWORKS_ALL_IP_RANGES"}
    return {"network": url_of(spec["network"]), "nats": [nat]}


def _write_address(spec: Spec) -> Json:
    return {"addressType": "INTERNAL", "subnetwork": url_of(spec["subnetwork"])} if "subnetwork" in spec else {"addressType": "EXTERNAL"}


NETWORK = Kind("network", "networks", "network", "networks", lambda spec: {"autoCreateSubnetworks": False}, lambda network: {})
SUBNETWORK = Kind(
    "subnetwork", "subnetworks", "subnetwork", "subnetworks", _write_subnetwork, _read_subnetwork, frozenset({"secondaryRanges"}),
    has_fingerprint=True,
)  # fmt: skip
ROUTER = Kind("router", "routers", "router", "routers", _write_router, lambda router: {"network": path_of(router["network"])})
ADDRESS = Kind("address", "addresses", "address", "addresses", _write_address, lambda address: {"address": address.get("address", "")})


def network_resources(blueprint: Blueprint) -> list[Resource]:
    """Return the network if it is the cluster's own, and the firewall rules unless they are the user's."""
    settings = blueprint.settings
    network = Reference("network", blueprint.prefix) if blueprint.owns_network else settings.network
    resources = _firewalls(blueprint, network) if settings.firewalls else []
    if blueprint.owns_network:
        secondary = {"secondaryRanges": {settings.pod_range: blueprint.pod_ranges[0]}} if settings.pod_range else {}
        resources += [
            Resource("network", blueprint.prefix, STACK, {}),
            Resource("subnetwork", blueprint.prefix, STACK, {"network": network, "range": blueprint.subnet_range, **secondary}),
        ]
        if not blueprint.external_addresses:
            resources.append(Resource("router", blueprint.prefix, STACK, {"network": network}))
    return resources


def _firewalls(blueprint: Blueprint, network: Reference | str) -> list[Resource]:
    def rule(name: str, allowed: str, target: str, ranges: list[str], source_tags: list[str]) -> Resource:
        sources = {"sourceRanges": sorted(set(map(plain_range, ranges))), "sourceTags": source_tags}
        spec = {"network": network, "priority": 1000, "allowed": [allowed], "targetTags": [target], **sources}
        return Resource("firewall", f"{blueprint.prefix}-{name}", STACK, spec)

    return [
        rule("internal", "ALL:all", blueprint.prefix, blueprint.pod_ranges, [blueprint.prefix]),
        rule("ssh", f"TCP:{blueprint.config.machines.ssh.port or SSH_PORT}", blueprint.prefix, blueprint.allow_from, []),
        rule("api", f"TCP:{blueprint.config.server.port}", blueprint.server_tag, blueprint.allow_from, []),
    ]


def server_addresses(machine: str, subnetwork: str) -> tuple[Resource, Resource]:
    """Return the internal and the external address of a server. They are reserved, so that they outlast a stop or a loss of it."""
    return (
        Resource("address", f"{machine}-internal", ADDRESS_STACK, {"subnetwork": subnetwork}),
        Resource("address", f"{machine}-external", ADDRESS_STACK, {}),
    )

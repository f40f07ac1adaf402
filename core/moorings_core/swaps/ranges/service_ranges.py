"""Brings ServiceCIDRs and the Services that prefer two families in line with services.CIDRs.

The API changes no Service when the cluster's families change, and releases a second address only for the policy SingleStack.
Source: Kubernetes, "IPv4/IPv6 dual-stack", Switching Services between single-stack and dual-stack.
"""

from collections.abc import Sequence
from contextlib import suppress

from moorings_core.client.paging import all_of
from moorings_core.client.resources import SERVICE_CIDRS, SERVICES
from moorings_core.config.range_record import DEFAULT_SERVICE_CIDR, FROM_FILE, further_service_cidr, service_cidr_objects
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Invalid, NotFound
from moorings_core.ports.objects import Object, annotations_of, is_deleting, labels_of, name_of, namespace_of, resource_version_of, spec_of
from moorings_core.ports.ranges import first_of_each_family, versions_of

PREFER = "PreferDualStack"
FORMER_ADDRESS = "moorings.dev/former-cluster-ip"
"""On a Service during a swap: its second address, for a rollback. It also marks one whose policy is SingleStack only for a moment"""
FAMILIES = {4: "IPv4", 6: "IPv6"}


def cluster_ips(service: Object) -> list[str]:
    """Return a Service's addresses, the primary one first."""
    return [address for address in spec_of(service).get("clusterIPs") or () if address != "None"]


def prefers_both(service: Object) -> bool:
    """Whether a Service has the families of the cluster. A headless one without a selector always has both."""
    spec = spec_of(service)
    return spec.get("ipFamilyPolicy") == PREFER and bool(cluster_ips(service) or spec.get("selector"))


async def add_service_cidrs(client: Client, wanted: Sequence[str]) -> None:
    """Have a ServiceCIDR for each wanted range."""
    default = spec_of(await _default_service_cidr(client, wanted))["cidrs"]
    if len(default) < len(both := first_of_each_family(wanted)):
        await client.patch(SERVICE_CIDRS, DEFAULT_SERVICE_CIDR, "", {"spec": {"cidrs": both}})
        default = both
    for cidr in wanted:
        if cidr not in default:
            await _ensure(client, further_service_cidr(cidr))


async def remove_service_cidrs(client: Client, wanted: Sequence[str]) -> None:
    """Delete the ServiceCIDRs of other ranges. The default one can't lose a range, so it is created again while a copy stands in."""
    if set(spec_of(await _default_service_cidr(client, wanted))["cidrs"]) - set(wanted):
        await _ensure(client, further_service_cidr(wanted[0]))
        await _delete_at_once(client, DEFAULT_SERVICE_CIDR)
    default = spec_of(await _default_service_cidr(client, wanted))["cidrs"]
    for each in await all_of(client, SERVICE_CIDRS):
        cidr = spec_of(each)["cidrs"][0]
        if FROM_FILE in labels_of(each) and (cidr not in wanted or cidr in default):
            with suppress(NotFound):
                await client.delete(SERVICE_CIDRS, name_of(each))


async def _default_service_cidr(client: Client, wanted: Sequence[str]) -> Object:
    return await _ensure(client, service_cidr_objects(wanted)[0])


async def _ensure(client: Client, service_cidr: Object) -> Object:
    """Raises AlreadyExists, after which the controller repeats the step."""
    with suppress(NotFound):
        present = await client.get(SERVICE_CIDRS, name_of(service_cidr))
        if not is_deleting(present):
            return present
        await _delete_at_once(client, name_of(service_cidr))
    return await client.create(SERVICE_CIDRS, service_cidr)


async def _delete_at_once(client: Client, name: str) -> None:
    with suppress(NotFound):
        await client.delete(SERVICE_CIDRS, name)
        await client.patch(SERVICE_CIDRS, name, "", {"metadata": {"finalizers": None}})


async def drop_second_addresses(client: Client, wanted: Sequence[str]) -> None:
    """Take a family that the cluster no longer has from the Services that only prefer it."""
    families = {FAMILIES[version] for version in versions_of(wanted)}
    for service in await all_of(client, SERVICES):
        own: list[str] = spec_of(service).get("ipFamilies") or []
        with suppress(NotFound):
            if prefers_both(service) and own[0] in families and not families.issuperset(own):
                former = {FORMER_ADDRESS: "".join(cluster_ips(service)[1:])}
                service = await _patch(client, service, {"ipFamilyPolicy": "SingleStack"}, former)
            if FORMER_ADDRESS in annotations_of(service) and not prefers_both(service):
                await _patch(client, service, {"ipFamilyPolicy": PREFER}, {})


async def add_second_addresses(client: Client, wanted: Sequence[str]) -> None:
    """Give the Services that prefer two families the second one, with the address that this swap has taken from them if it is free."""
    families = [FAMILIES[version] for version in versions_of(wanted)]
    for service in filter(prefers_both, await all_of(client, SERVICES)):
        own = spec_of(service)["ipFamilies"]
        if len(own) >= len(families):
            continue
        spec = {"ipFamilies": list(dict.fromkeys((*own, *families)))}
        with suppress(NotFound):
            if former := annotations_of(service).get(FORMER_ADDRESS):
                with suppress(Invalid):
                    await _patch(client, service, spec | {"clusterIPs": [*cluster_ips(service), former]}, {})
                    continue
            await _patch(client, service, spec, {})


async def forget_former_addresses(client: Client) -> None:
    """Remove the swap's annotation from all Services."""
    for service in await all_of(client, SERVICES):
        if FORMER_ADDRESS in annotations_of(service):
            with suppress(NotFound):
                await _patch(client, service, {}, {FORMER_ADDRESS: None})


async def _patch(client: Client, service: Object, spec: Object, annotations: Object) -> Object:
    """Raises Conflict, after which the controller repeats the step."""
    metadata = {"resourceVersion": resource_version_of(service), "annotations": annotations}
    return await client.patch(SERVICES, name_of(service), namespace_of(service), {"metadata": metadata, "spec": spec})

"""IP addresses: reserved ones, and those that rules and machines are given."""

import ipaddress
import itertools

from .cloud import READY, VIEW, Cloud
from .documents import Json, Network
from .errors import GceError, invalid
from .ipv6 import LOAD_BALANCERS, free_range, given_range
from .links import canonical
from .registry import PREPARE, default, on


def range_of(text: str, field: str) -> Network:
    """Return an IP range. Raises GceError."""
    try:
        return ipaddress.ip_network(text)
    except ValueError as error:
        raise invalid(field, text, "Must be a valid IP CIDR range.") from error


def subnetwork_of(cloud: Cloud, path: str, resource: Json) -> Json:
    """Return the subnetwork of an internal address or rule, chosen as the API does where none is named."""
    if link := resource.get("subnetwork"):
        return cloud.require_link(link)[1]
    network = resource.get("network") or cloud.links.url("global/networks/default")
    found = [item for item in cloud.store.collection(f"regions/{cloud.region(path)}/subnetworks").values() if item["network"] == network]
    if not found:
        raise invalid("resource.subnetwork", "", "Subnetwork should be specified for custom subnetmode network.")
    return found[0]


def internal_address(cloud: Cloud, subnetwork: Json, wanted: str = "") -> str:
    """Return an address of a subnetwork: the one that is wanted, or the next that is free."""
    block = range_of(subnetwork["ipCidrRange"], "ipCidrRange")
    if wanted:
        if ipaddress.ip_address(wanted) not in block:
            raise invalid("resource.address", wanted, f"IP address is not in the subnetwork's range {block}.")
        return wanted
    last = cloud.issued.get(str(block), 1)
    places = itertools.chain(range(last + 1, block.num_addresses - 2), range(2, last + 1))
    cloud.issued[str(block)] = found = next(index for index in places if not cloud.taken(str(block[index])))
    return str(block[found])


def external_address(cloud: Cloud) -> str:
    """Return an external address that was never used before. They are of the range for benchmarks (RFC 2544), which leads nowhere."""
    cloud.issued["external"] += 1
    return str(ipaddress.ip_address("198.18.0.0") + cloud.issued["external"])


def occupied(address: str) -> GceError:
    message = f"IP_IN_USE_BY_ANOTHER_RESOURCE - IP '{address}' is already being used by another resource."
    return GceError(409, "ipInUseByAnotherResource", message)


@on(PREPARE, "addresses")
def prepare_address(cloud: Cloud, path: str, resource: Json) -> None:
    """An address in use can be reserved, which makes it static; one that is reserved already can't."""
    wanted = resource.get("address", "")
    if wanted and cloud.keepers_of(wanted):
        raise occupied(wanted)
    resource.setdefault("addressType", "EXTERNAL")
    if resource.get("ipVersion") == "IPV6" and cloud.region(path):
        resource.update(reserve_range(cloud, path, resource, wanted))
    elif resource["addressType"] == "INTERNAL":
        subnetwork = subnetwork_of(cloud, path, resource)
        resource.update(subnetwork=subnetwork["selfLink"], address=internal_address(cloud, subnetwork, wanted))
        default(resource, purpose="GCE_ENDPOINT")
    else:
        if wanted and not cloud.users_of(wanted):
            raise invalid("resource.address", wanted, "The specified address is not in use by the project.")
        resource["address"] = wanted or external_address(cloud)
        default(resource, networkTier="PREMIUM")
    resource["status"] = "RESERVING"


def reserve_range(cloud: Cloud, path: str, resource: Json, wanted: str) -> Json:
    """Return the fields of a reserved IPv6 range for load balancers."""
    subnetwork, access = subnetwork_of(cloud, path, resource), resource["addressType"]
    block = given_range(subnetwork, access, f"{canonical(wanted)}/96") if wanted else free_range(cloud, subnetwork, access, LOAD_BALANCERS)
    return {"subnetwork": subnetwork["selfLink"], "address": str(block.network_address), "prefixLength": 96}


@on(READY, "addresses")
def address_ready(cloud: Cloud, path: str, resource: Json) -> None:
    cloud.put(path, resource | {"status": "RESERVED"})


@on(VIEW, "addresses")
def address_view(cloud: Cloud, path: str, resource: Json) -> Json:
    users = [cloud.links.url(user) for user in cloud.users_of(resource["address"]) if cloud.region(user) == cloud.region(path)]
    return {"users": users, "status": "IN_USE"} if users else {}

"""Network interfaces of instances, with alias ranges."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from .addresses import external_address, internal_address, range_of, subnetwork_of
from .call import Call
from .cloud import Cloud, fingerprint
from .documents import Json, Network
from .errors import GceError, invalid, stale
from .ipv6 import interface_addresses
from .links import is_within
from .registry import ACTIONS, on


def prepare_interface(cloud: Cloud, path: str, port: Json, others: Sequence[Json]) -> Json:
    """Return an interface of a new instance, complete. others: those that it has already."""
    subnetwork = subnetwork_of(cloud, path, port)
    wanted = port.get("networkIP", "")
    if wanted and cloud.users_of(wanted):
        raise invalid("resource.networkInterfaces.networkIP", wanted, "IP address is already being used by another resource.")
    complete: Json = {"name": f"nic{len(others)}", "kind": "compute#networkInterface", "stackType": "IPV4_ONLY"} | port
    complete.update(network=subnetwork["network"], subnetwork=subnetwork["selfLink"], networkIP=internal_address(cloud, subnetwork, wanted))
    complete.update(interface_addresses(cloud, complete, subnetwork))
    if "accessConfigs" in port:
        complete["accessConfigs"] = [access(cloud, path, config) for config in port["accessConfigs"]]
    complete["aliasIpRanges"] = aliases(cloud, path, complete, port.get("aliasIpRanges", ()))
    return marked(complete)


def marked(port: Json) -> Json:
    content = {key: value for key, value in port.items() if key != "fingerprint"}
    return content | {"fingerprint": fingerprint(content)}


def access(cloud: Cloud, path: str, config: Json) -> Json:
    """Return the external address of an interface, complete. One that is named must be reserved in the region and unused (`natIP`)."""
    if wanted := config.get("natIP"):
        field = "resource.networkInterfaces[0].accessConfigs[0].natIP"
        if cloud.region(path) not in map(cloud.region, cloud.keepers_of(wanted)):
            raise invalid(field, wanted, f"The specified external IP address was not found in region '{cloud.region(path)}'.")
        if cloud.users_of(wanted):
            raise invalid(field, wanted, "The specified external IP address is already in use.")
    given = {"kind": "compute#accessConfig", "type": "ONE_TO_ONE_NAT", "name": "external-nat", "networkTier": "PREMIUM"}
    return given | config | {"natIP": config.get("natIP") or external_address(cloud)}


def aliases(cloud: Cloud, path: str, port: Json, wanted: Iterable[Json]) -> list[Json]:
    """Return alias ranges as asked for: exact ones, or "/24" for the next that is free. They may not overlap those of others."""
    found: list[Json] = []
    users = [user for user in cloud.store.users(cloud.links.path(port["subnetwork"]), "instances") if user != path]
    taken_ranges = [
        range_of(alias["ipCidrRange"], "") for user in users for other in cloud.require(user)["networkInterfaces"]
        for alias in other.get("aliasIpRanges", ())
    ]  # fmt: skip
    for alias in wanted:
        block = alias_range(cloud, port, alias, [*taken_ranges, *(range_of(item["ipCidrRange"], "") for item in found)])
        found.append(alias | {"ipCidrRange": str(block)})
    return found


def alias_range(cloud: Cloud, port: Json, alias: Json, others: Sequence[Network]) -> Network:
    subnetwork = cloud.require_link(port["subnetwork"])[1]
    ranges = {item["rangeName"]: item["ipCidrRange"] for item in subnetwork.get("secondaryIpRanges", ())}
    name, text = alias.get("subnetworkRangeName", ""), alias.get("ipCidrRange", "")
    if name and name not in ranges:
        raise invalid("resource.aliasIpRanges.subnetworkRangeName", name, "The subnetwork has no such secondary range.")
    whole = range_of(ranges.get(name) or subnetwork["ipCidrRange"], "")
    if text.startswith("/"):
        return next(block for block in whole.subnets(new_prefix=int(text[1:])) if not any(block.overlaps(other) for other in others))
    block = range_of(text, "resource.aliasIpRanges.ipCidrRange")
    if not is_within(block, whole) or any(block.overlaps(other) for other in others):
        raise invalid("resource.aliasIpRanges.ipCidrRange", text, f"Alias IP range must be free and in {whole}.")
    return block


@on(ACTIONS, "instances.updateNetworkInterface")
def update_interface(cloud: Cloud, call: Call) -> Json:
    """Change the alias ranges of an interface: a list replaces them all."""
    instance, name = cloud.require(call.path), call.parameters["networkInterface"]
    port = next((port for port in instance["networkInterfaces"] if port["name"] == name), None)
    if port is None:
        raise invalid("networkInterface", name, "The instance has no such network interface.")
    if not call.body.get("fingerprint"):
        raise GceError(400, "required", "Required field 'resource.fingerprint' not specified")
    if call.body["fingerprint"] != port["fingerprint"]:
        raise stale()
    if "aliasIpRanges" in call.body:
        port = port | {"aliasIpRanges": aliases(cloud, call.path, port, call.body["aliasIpRanges"] or ())}

    def effect() -> None:
        present = cloud.require(call.path)
        ports = [marked(port) if other["name"] == name else other for other in present["networkInterfaces"]]
        cloud.put(call.path, present | {"networkInterfaces": ports})

    return cloud.operations.start(call, effect)

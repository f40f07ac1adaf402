"""Networks, subnetworks, routes and firewall rules."""

import re

from .addresses import range_of
from .call import Call
from .cloud import GONE, READY, VIEW, Cloud
from .documents import Json
from .errors import in_use, invalid
from .ipv6 import give_prefix
from .links import is_within
from .registry import ACTIONS, CHANGED, PREPARE, default, on, only

PROTOCOLS = {"tcp", "udp", "icmp", "esp", "ah", "ipip", "sctp", "all"}
PORTS = re.compile(r"(\d{1,5})(?:-(\d{1,5}))?")
HOPS = ("nextHopInstance", "nextHopIp", "nextHopNetwork", "nextHopGateway", "nextHopVpnTunnel", "nextHopIlb")
SUBNETWORK_CHANGES = {
    "description",
    "enableFlowLogs",
    "logConfig",
    "privateIpGoogleAccess",
    "role",
    "secondaryIpRanges",
    "stackType",
    "ipv6AccessType",
}


@on(PREPARE, "networks")
def prepare_network(cloud: Cloud, path: str, network: Json) -> None:
    if "autoCreateSubnetworks" not in network:
        raise invalid("resource.autoCreateSubnetworks", "", "Legacy networks can't be created: it must be set.")
    default(network, routingConfig={"routingMode": "REGIONAL"}, mtu=1460)


@on(READY, "networks")
def network_ready(cloud: Cloud, path: str, network: Json) -> None:
    """A network in automatic mode has a subnetwork in each region."""
    for index, region in enumerate(cloud.regions if network["autoCreateSubnetworks"] else ()):
        subnetwork = {
            "name": network["name"],
            "network": network["selfLink"],
            "ipCidrRange": f"10.{128 + index}.0.0/20",
            "_automatic": True,
        }
        prepare_subnetwork(cloud, f"regions/{region}/subnetworks/{network['name']}", subnetwork)
        cloud.make(f"regions/{region}/subnetworks/{network['name']}", subnetwork)


@on(GONE, "networks")
def network_gone(cloud: Cloud, path: str, network: Json) -> None:
    """Subnetworks of the automatic mode go with their network."""
    for user in cloud.store.users(path, "subnetworks"):
        cloud.remove(user)


@on(VIEW, "networks")
def network_view(cloud: Cloud, path: str, network: Json) -> Json:
    return {"subnetworks": [cloud.links.url(user) for user in cloud.store.users(path, "subnetworks")] or None}


def ranges(subnetwork: Json) -> list[str]:
    """Return the ranges of a subnetwork: the first one, and those for aliases."""
    return [subnetwork["ipCidrRange"], *(item["ipCidrRange"] for item in subnetwork.get("secondaryIpRanges", ()))]


@on(PREPARE, "subnetworks")
def prepare_subnetwork(cloud: Cloud, path: str, subnetwork: Json) -> None:
    for field in ("network", "ipCidrRange"):
        if not subnetwork.get(field):
            raise invalid(f"resource.{field}", "", "It must be specified.")
    check_ranges(cloud, path, subnetwork)
    block = range_of(subnetwork["ipCidrRange"], "resource.ipCidrRange")
    default(subnetwork, gatewayAddress=str(block[1]), purpose="PRIVATE", stackType="IPV4_ONLY", privateIpGoogleAccess=False)
    give_prefix(cloud, subnetwork)


def check_ranges(cloud: Cloud, path: str, subnetwork: Json) -> None:
    """No two ranges of a network may overlap."""
    own = [range_of(text, "resource.ipCidrRange") for text in ranges(subnetwork)]
    network = cloud.links.path(subnetwork["network"])
    others = [cloud.require(user) for user in cloud.store.users(network, "subnetworks") if user != path]
    taken = [range_of(text, "ipCidrRange") for other in others for text in ranges(other)]
    for index, block in enumerate(own):
        if any(block.overlaps(other) for other in [*taken, *own[:index]]):
            raise invalid("resource.ipCidrRange", block, "Invalid IPCidrRange: it conflicts with an existing subnetwork in the network.")


@on(CHANGED, "subnetworks")
def subnetwork_changed(cloud: Cloud, path: str, before: Json, after: Json) -> None:
    only(before, after, SUBNETWORK_CHANGES)
    check_ranges(cloud, path, after)
    give_prefix(cloud, after)
    kept = {item["rangeName"] for item in after.get("secondaryIpRanges", ())}
    for user in cloud.store.users(path, "instances"):
        aliases = [alias for port in cloud.require(user)["networkInterfaces"] for alias in port["aliasIpRanges"]]
        if {alias.get("subnetworkRangeName") for alias in aliases} - kept - {None}:
            raise in_use("subnetwork", cloud.links.short(path), cloud.links.short(user))


@on(ACTIONS, "subnetworks.expandIpCidrRange")
def expand(cloud: Cloud, call: Call) -> Json:
    before, wanted = cloud.require(call.path), call.body.get("ipCidrRange", "")
    if not is_within(range_of(before["ipCidrRange"], ""), range_of(wanted, "resource.ipCidrRange")) or wanted == before["ipCidrRange"]:
        raise invalid("resource.ipCidrRange", wanted, "The new range must contain the present one.")
    check_ranges(cloud, call.path, before | {"ipCidrRange": wanted})
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {"ipCidrRange": wanted}))


@on(PREPARE, "routes")
def prepare_route(cloud: Cloud, path: str, route: Json) -> None:
    target = range_of(route["destRange"], "resource.destRange")
    hops = [hop for hop in HOPS if route.get(hop)]
    if len(hops) != 1:
        raise invalid("resource", hops, "Exactly one next hop must be specified.")
    for user in cloud.store.users(cloud.links.path(route["network"]), "subnetworks"):
        for text in ranges(cloud.require(user)):
            block = range_of(text, "")
            if is_within(target, block):
                raise invalid("resource.destRange", target, f"The range hides the address space of the network's subnetwork {text}.")


@on(VIEW, "routes")
def route_view(cloud: Cloud, path: str, route: Json) -> Json:
    """A route is accepted whatever its instance can do, and outlives it. Source: the codes of `Route.warnings`."""
    hop = cloud.links.path(route.get("nextHopInstance", ""))
    instance = cloud.store.get(hop)
    if hop and instance is None:
        code, problem = "NEXT_HOP_INSTANCE_NOT_FOUND", "does not exist"
    elif instance and not instance["canIpForward"]:
        code, problem = "NEXT_HOP_CANNOT_IP_FORWARD", "cannot forward packets"
    else:
        return {}
    return {"warnings": [{"code": code, "message": f"Next hop instance '{route['nextHopInstance']}' {problem}."}]}


@on(PREPARE, "firewalls")
def prepare_firewall(cloud: Cloud, path: str, rule: Json) -> None:
    if bool(rule.get("allowed")) == bool(rule.get("denied")):
        raise invalid("resource.allowed", rule.get("allowed", ""), "Exactly one of allowed and denied must be specified.")
    default(rule, direction="INGRESS", priority=1000, disabled=False, logConfig={"enable": False})
    default(rule, network=cloud.links.url("global/networks/default"))
    if rule["direction"] == "INGRESS" and not any(rule.get(field) for field in ("sourceRanges", "sourceTags", "sourceServiceAccounts")):
        rule["sourceRanges"] = ["0.0.0.0/0"]
    for field in ("sourceRanges", "destinationRanges"):
        versions = {range_of(text, f"resource.{field}[{index}]").version for index, text in enumerate(rule.get(field, ()))}
        if len(versions) > 1:  # "VPC firewall rules": a rule has IPv4 or IPv6 ranges, not both
            raise invalid(f"resource.{field}", rule[field], "Mixture of IPv4 and IPv6 in the same rule is not allowed.")
    for index, entry in enumerate([*rule.get("allowed", ()), *rule.get("denied", ())]):
        check_protocol(entry, f"resource.allowed[{index}]")


def check_protocol(entry: Json, at: str) -> None:
    protocol = entry.get("IPProtocol", "")
    if protocol.lower() not in PROTOCOLS and not (protocol.isdecimal() and int(protocol) < 256):
        raise invalid(f"{at}.IPProtocol", protocol, "Must be a protocol's name or number.")
    for text in entry.get("ports", ()):
        match = PORTS.fullmatch(text)
        if not match or int(match[1]) > int(match[2] or match[1]) or int(match[2] or match[1]) > 65535:
            raise invalid(f"{at}.ports", text, "Must be a port or a range of ports.")

"""Forwarding rules."""

from .addresses import external_address, internal_address, occupied, subnetwork_of
from .call import Call
from .cloud import Cloud
from .documents import Json
from .errors import invalid
from .ipv6 import LOAD_BALANCERS, expanded, free_range, given_range
from .registry import ACTIONS, CHANGED, PREPARE, on, only

ALL = [(1, 65535)]
CHANGEABLE = {"networkTier", "allowGlobalAccess"}
CONFLICT = "Specified IP address is in-use and would result in a conflict."


@on(PREPARE, "forwardingRules")
def prepare_rule(cloud: Cloud, path: str, rule: Json) -> None:
    rule.setdefault("loadBalancingScheme", "EXTERNAL")
    rule.setdefault("IPProtocol", "TCP")
    if bool(rule.get("target")) == bool(rule.get("backendService")):
        raise invalid("resource.target", rule.get("target", ""), "Exactly one of target and backendService must be specified.")
    check_ports(rule)
    check_backend(cloud, path, rule)
    external = rule["loadBalancingScheme"].startswith("EXTERNAL")
    rule["IPAddress"] = (external_rule if external else internal_rule)(cloud, path, rule)
    for user in cloud.users_of(rule["IPAddress"], "forwardingRules"):
        if overlap(rule, cloud.require(user)):
            raise invalid("resource.IPAddress", rule["IPAddress"], CONFLICT)


def check_ports(rule: Json) -> None:
    """Check the three ways to name ports, of which a rule has one."""
    named = [field for field in ("portRange", "ports", "allPorts") if rule.get(field)]
    if len(named) > 1:
        raise invalid(f"resource.{named[1]}", rule[named[1]], f"It can't be specified together with {named[0]}.")
    if len(rule.get("ports", ())) > 5:
        raise invalid("resource.ports", rule["ports"], "At most 5 ports can be specified.")
    if rule.get("ports") and rule.get("target"):
        raise invalid("resource.ports", rule["ports"], "Ports can only be specified for backend services.")
    if "-" not in rule.get("portRange", "-"):
        rule["portRange"] = f"{rule['portRange']}-{rule['portRange']}"
    if rule["IPProtocol"] in ("TCP", "UDP") and not named and not rule.get("target"):
        raise invalid("resource.ports", "", "Ports must be specified.")
    if any(not 1 <= first <= last <= 65535 for first, last in ports(rule)):
        raise invalid("resource.portRange", rule.get("portRange", rule.get("ports")), "Must be ports between 1 and 65535.")


def ports(rule: Json) -> list[tuple[int, int]]:
    """Return the ranges of ports of a rule."""
    if rule.get("portRange"):
        first, last = rule["portRange"].split("-")
        return [(int(first), int(last))]
    return [(int(port), int(port)) for port in rule.get("ports", ())] or ALL


def overlap(one: Json, other: Json) -> bool:
    """Return whether two rules of one address would get the same packets."""
    same = one["IPProtocol"] == other["IPProtocol"]
    return same and any(a <= d and c <= b for a, b in ports(one) for c, d in ports(other))


def check_backend(cloud: Cloud, path: str, rule: Json) -> None:
    """Check that scheme, protocol and region of the backend service fit."""
    link = rule.get("backendService") or rule["target"]
    target, backend = cloud.require_link(link)
    if cloud.region(target) != cloud.region(path):
        raise invalid("resource.target", link, "The target is in another region.")
    if rule.get("backendService"):
        if backend["loadBalancingScheme"] != rule["loadBalancingScheme"]:
            raise invalid("resource.backendService", link, "Load balancing scheme of backend service and forwarding rule must match.")
        if backend["protocol"] not in ("UNSPECIFIED", rule["IPProtocol"]):
            raise invalid("resource.IPProtocol", rule["IPProtocol"], f"The backend service's protocol is {backend['protocol']}.")


def wanted_address(cloud: Cloud, rule: Json) -> str:
    """Return the address that a rule names, by itself or by a link to a reserved one."""
    wanted: str = rule.get("IPAddress", "")
    if not cloud.links.path(wanted):
        return wanted
    reserved = cloud.require_link(wanted)[1]
    return str(reserved["address"]) + (f"/{reserved['prefixLength']}" if "prefixLength" in reserved else "")


def external_rule(cloud: Cloud, path: str, rule: Json) -> str:
    wanted = wanted_address(cloud, rule)
    rule.setdefault("networkTier", "PREMIUM")
    if wanted and not any(cloud.region(user) == cloud.region(path) for user in cloud.keepers_of(wanted)):
        raise invalid("resource.IPAddress", wanted, "Invalid IP address specified.")
    if rule.get("ipVersion") == "IPV6" or ":" in wanted:
        return range_of_rule(cloud, path, rule, wanted)
    return wanted or external_address(cloud)


def range_of_rule(cloud: Cloud, path: str, rule: Json, wanted: str) -> str:
    """Return the range of an IPv6 rule, which is its subnetwork's."""
    subnetwork, access = subnetwork_of(cloud, path, rule), rule["loadBalancingScheme"]
    rule.update(subnetwork=subnetwork["selfLink"], ipVersion="IPV6")
    return expanded(given_range(subnetwork, access, wanted) if wanted else free_range(cloud, subnetwork, access, LOAD_BALANCERS))


def internal_rule(cloud: Cloud, path: str, rule: Json) -> str:
    """An internal address serves several rules only where it was reserved for that."""
    wanted, subnetwork = wanted_address(cloud, rule), subnetwork_of(cloud, path, rule)
    rule.update(subnetwork=subnetwork["selfLink"], network=subnetwork["network"])
    reserved = [cloud.require(user) for user in cloud.keepers_of(wanted)] if wanted else []
    shared = any(address.get("purpose") == "SHARED_LOADBALANCER_VIP" for address in reserved)
    if wanted and cloud.users_of(wanted) and not shared:
        raise occupied(wanted)
    if rule.get("ipVersion") == "IPV6" or ":" in wanted:
        return range_of_rule(cloud, path, rule, wanted)
    return internal_address(cloud, subnetwork, wanted)


@on(CHANGED, "forwardingRules")
def rule_changed(cloud: Cloud, path: str, before: Json, after: Json) -> None:
    """Nearly nothing of a rule can be changed: others are made in its place."""
    only(before, after, CHANGEABLE)


@on(ACTIONS, "forwardingRules.setTarget")
def set_target(cloud: Cloud, call: Call) -> Json:
    rule = cloud.require(call.path) | {"target": cloud.links.expand(call.body.get("target", ""))}
    check_backend(cloud, call.path, rule)
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {"target": rule["target"]}))

"""The resources of a Service of type LoadBalancer: the load balancer, a target group a listener, perhaps a security group. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.members import Member, MemberRule
from moorings_cloud.engine.model import Reference, Resource
from moorings_cloud.engine.names import name_of
from moorings_cloud.engine.provider import ClusterView
from moorings_core.ports.objects import Object, labels_of

from .access import client_sources, is_internal
from .annotations import AWS, PREFIX, Annotations
from .facts import Facts, choose_subnets
from .health import health_check
from .instances import instance_id, zone_of
from .listeners import Listener, attributes, listeners
from .rules import client_rules
from .shared_access import EVERYONE, EVERYONE_IPV6, is_open, shared_group
from .tags import CLUSTER, reserved

GROUP = "security-group"
TARGETS = "target-group"
BALANCER = "load-balancer"
LIMIT = 32
"""Characters in a name of Elastic Load Balancing"""
MOST_TARGETS = 500
"""In a zone, or in all where traffic crosses zones; each counts once a target group. Source: "Quotas for your Network Load Balancers\""""
GENERATED_NAME = re.compile(r"k8s-.*-[0-9a-f]{10}", re.IGNORECASE)
ADDRESSES = {"eip-allocations": "allocation", "private-ipv4-addresses": "ipv4", "ipv6-addresses": "ipv6"}


class Build:
    """What the parts of one load balancer have in common."""

    def __init__(self, service: Object, view: ClusterView, subnets: Sequence[str], tags: Mapping[str, str]) -> None:
        self.service, self.view, self.facts = service, view, facts_in(view)
        self.notes = Annotations(service)
        meta = service["metadata"]
        self.words = (meta["namespace"], meta["name"])
        self.stack = "/".join(self.words)
        self.identity = [view.cluster, meta.get("uid", self.stack)]
        self.internal = is_internal(service, self.notes)
        self.sources = client_sources(service, self.notes)
        self.listeners = listeners(service, self.notes)
        wanted = self.notes.words(AWS + "subnets") or list(subnets)
        self.subnets = choose_subnets(self.facts, view.name, internal=self.internal, wanted=wanted)
        self.ip_type = _ip_type(self)
        given = {**tags, **self.notes.pairs(AWS + "additional-resource-tags")}
        self.tags = {key: value for key, value in given.items() if not reserved(key)}
        self.name = self._name()
        self.attributes = _balancer_attributes(self.notes)
        self.target_rule = _target_rule(self)
        self.targets = self.target_rule.select(view.nodes)

    def _name(self) -> str:
        """Return the load balancer's name. Its hash has what can't be changed in place: a new one is there before the old one goes."""
        given = self.notes.text(AWS + "name")
        generated = name_of(*self.words, facts=[*self.identity, self.internal], limit=LIMIT)
        if given in ("", generated):
            return generated
        if GENERATED_NAME.fullmatch(given):
            raise InvalidConfiguration(f"annotation {PREFIX}{AWS}name: {given!r} could be another Service's generated name: choose another")
        if len(given) > LIMIT or not re.fullmatch(r"[A-Za-z0-9](-?[A-Za-z0-9])*", given) or given.startswith("internal-"):
            wanted = f"a name of up to {LIMIT} letters, digits and hyphens"
            raise InvalidConfiguration(f"annotation {PREFIX}{AWS}name: expected {wanted}, got {given!r}")
        return given


def load_balancer(service: Object, view: ClusterView, subnets: Sequence[str] = (), tags: Mapping[str, str] | None = None) -> list[Resource]:
    """Return the resources of a Service. subnets, tags: those of the cluster's parameters. Raises InvalidConfiguration."""
    build = Build(service, view, subnets, tags or {})
    groups, made = _security_groups(build)
    targets = {each.port: _target_group(build, each) for each in build.listeners}
    spec: dict[str, Any] = {
        "scheme": "internal" if build.internal else "internet-facing",
        "ipType": build.ip_type,
        "subnets": sorted(each.id for each in build.subnets),
        **_static_addresses(build),
        "securityGroups": groups,
        "privateLinkRules": build.notes.choice(AWS + "inbound-sg-rules-on-private-link-traffic", ("on", "off"), "on"),
        "listeners": {
            str(each.port): each.spec(Reference(TARGETS, targets[each.port].name), attributes(each, build.notes))
            for each in build.listeners
        },
        "attributes": build.attributes,
        "tags": build.tags,
    }
    return [*made, *targets.values(), Resource(BALANCER, build.name, build.stack, spec)]


def facts_in(view: ClusterView) -> Facts:
    """Return the facts of a view. Raises InvalidConfiguration while there are none."""
    if not isinstance(view.facts, Facts):
        raise InvalidConfiguration("the state of AWS has not been read yet")
    return view.facts


def _target_rule(build: Build) -> MemberRule:
    """Return which instances get traffic. Those that are known not to run can't be registered.

    Where AWS takes fewer than there are, some are left out: with externalTrafficPolicy Cluster any node serves all pods.
    """
    wanted = build.notes.pairs(AWS + "target-node-labels").items()
    machines, local = build.facts.machines, build.service["spec"].get("externalTrafficPolicy") == "Local"
    across = local or build.attributes.get("load_balancing.cross_zone.enabled") == "true"

    def member_of(node: Object) -> Member | None:
        name = instance_id(node)
        if name and wanted <= labels_of(node).items() and (name not in machines or machines[name].running):
            return Member(name, "" if across else zone_of(node))
        return None

    return MemberRule("targets", member_of, None if local else MOST_TARGETS // max(len(build.listeners), 1), f"{build.identity} ")


def _target_group(build: Build, listener: Listener) -> Resource:
    spec = build.service["spec"]
    ip_type = "ipv6" if (spec.get("ipFamilies") or ["IPv4"]) == ["IPv6"] else "ipv4"
    fixed = {"protocol": listener.target, "port": listener.node_port, "vpc": build.facts.vpc, "ipType": ip_type}
    name = name_of(*build.words, facts=[*build.identity, build.name, *fixed.values()], limit=LIMIT)
    health = health_check(build.service, build.notes, udp_only=listener.target == "UDP")
    rest = {"health": health, "attributes": _target_attributes(build, listener), "targets": build.targets, "tags": build.tags}
    return Resource(TARGETS, name, build.stack, {**fixed, **rest}, build.target_rule)


def _security_groups(build: Build) -> tuple[dict[str, Any], list[Resource]]:
    """Return the groups of the load balancer by name, and the one that is made for it. A shared group opens the nodes to it."""
    notes, clients, nodes = build.notes, shared_group(build.view, "clients"), shared_group(build.view, "nodes")
    groups: dict[str, Any] = {each: each for each in _group_ids(build, notes.words(AWS + "extra-security-groups"))}
    if own := notes.words(AWS + "security-groups"):
        groups |= {each: each for each in _group_ids(build, own)}
        return groups | ({nodes: Reference(GROUP, nodes)} if notes.flag(AWS + "manage-backend-security-group-rules", True) else {}), []
    if is_open(build.service, notes):
        return groups | {clients: Reference(GROUP, clients)}, []
    ports = [(name, each.port) for each in build.listeners for name in ("tcp", "udp") if name.upper() in _transports(each)]
    icmp = notes.choice(AWS + "enable-icmp-for-path-mtu-discovery", ("on", "off"), "on") == "on"
    name = name_of(*build.words, facts=[*build.identity, build.facts.vpc], limit=100)
    made = Resource(
        GROUP,
        name,
        build.stack,
        {"vpc": build.facts.vpc, "rules": client_rules(ports, _sources(build), icmp=icmp), "tags": build.tags},
    )
    return groups | {name: Reference(GROUP, name), nodes: Reference(GROUP, nodes)}, [made]


def _transports(listener: Listener) -> Sequence[str]:
    return {"TCP_UDP": ("TCP", "UDP"), "UDP": ("UDP",)}.get(listener.protocol, ("TCP",))


def _sources(build: Build) -> list[str]:
    everyone = [EVERYONE, EVERYONE_IPV6] if build.ip_type == "dualstack" else [EVERYONE]
    return build.sources or everyone


def _group_ids(build: Build, wanted: Sequence[str]) -> list[str]:
    found = []
    for name in wanted:
        same = [each for each, tags in build.facts.groups.items() if name in (each, tags.get("Name"))]
        if len(same) != 1:
            raise InvalidConfiguration(f"{build.facts.vpc} has {len(same) or 'no'} security group{'s' * (len(same) > 1)} {name!r}")
        if CLUSTER in build.facts.groups[same[0]]:
            raise InvalidConfiguration(f"security group {name!r} is managed for other load balancers: name a group of your own")
        found += same
    return found


def _ip_type(build: Build) -> str:
    """Return "dualstack" where it is asked for, or where a Service for the internet has IPv6 and everything allows it."""
    udp = any("UDP" in each.protocol for each in build.listeners)
    wanted = build.notes.choice(AWS + "ip-address-type", ("ipv4", "dualstack"))
    without = [each.id for each in build.subnets if not each.ipv6]
    families = build.service["spec"].get("ipFamilies") or ["IPv4"]
    needed = wanted == "dualstack" or families == ["IPv6"]
    if needed and without:
        raise InvalidConfiguration(f"a load balancer with IPv6 needs IPv6 ranges in its subnets: {', '.join(without)} have none")
    if needed and udp:
        raise InvalidConfiguration("AWS load balancers with IPv6 do not support UDP")
    possible = not wanted and "IPv6" in families and not build.internal and not without and not udp
    return "dualstack" if needed or possible else "ipv4"


def _static_addresses(build: Build) -> dict[str, Any]:
    """Return the field "addresses" where users name some: by subnet. Without it, AWS chooses them."""
    found: dict[str, dict[str, str]] = {}
    for annotation, kind in ADDRESSES.items():
        given = build.notes.words(AWS + annotation)
        if given and len(given) != len(build.subnets):
            raise InvalidConfiguration(
                f"annotation {PREFIX}{AWS}{annotation}: {len(given)} addresses for {len(build.subnets)} subnets:"
                f" {', '.join(each.id for each in build.subnets)}"
            )
        for subnet, address in zip(build.subnets, given, strict=False):
            found.setdefault(subnet.id, {})[kind] = address
    return {"addresses": found} if found else {}


def _balancer_attributes(notes: Annotations) -> dict[str, str]:
    found = notes.pairs(AWS + "attributes")
    if notes.text(AWS + "cross-zone-load-balancing-enabled"):
        found["load_balancing.cross_zone.enabled"] = str(notes.flag(AWS + "cross-zone-load-balancing-enabled")).lower()
    if notes.flag(AWS + "access-log-enabled"):
        found["access_logs.s3.enabled"] = "true"
        found["access_logs.s3.bucket"] = notes.text(AWS + "access-log-s3-bucket-name")
        found["access_logs.s3.prefix"] = notes.text(AWS + "access-log-s3-bucket-prefix")
    return found


def _target_attributes(build: Build, listener: Listener) -> dict[str, str]:
    notes, found = build.notes, build.notes.pairs(AWS + "target-group-attributes")
    if build.service["spec"].get("sessionAffinity") == "ClientIP" and listener.protocol != "TLS":
        found = {"stickiness.enabled": "true", "stickiness.type": "source_ip", **found}
    if notes.text(AWS + "connection-draining-timeout") or not notes.flag(AWS + "connection-draining-enabled", True):
        draining = notes.flag(AWS + "connection-draining-enabled", True)
        seconds = notes.number(AWS + "connection-draining-timeout", 300, 0, 3600) if draining else 0
        found["deregistration_delay.timeout_seconds"] = str(seconds)
    ports = notes.words(AWS + "proxy-protocol-per-target-group")
    if notes.choice(AWS + "proxy-protocol", ("*",)) or str(listener.port) in ports:
        found["proxy_protocol_v2.enabled"] = "true"
    return found

"""A cloud's network as routes and nftables rules of the lab's router. Pure.

Sources, Google Cloud: "VPC firewall rules" (stateful; an implied rule denies ingress), "Use routes" (Enable IP forwarding for
instances), "Backend service-based external passthrough Network Load Balancer overview" (packets keep the forwarding rule's address; all
backends serve when none is healthy), "IP addresses" (an external address is one-to-one NAT).
AWS: "Security group rules", "NAT instances" (source/destination checks), "Health checks for Network Load Balancer target groups".
"""

from collections.abc import Collection, Iterable, Iterator, Sequence

from moorings_labs.layout import Layout
from moorings_labs.topology.model import BRIDGE

from .cloud_state import ALL_PORTS, CloudState, Frontend, Instance, Probe, Rule
from .sites import NO_SITES, Internet

TABLE = "platform"
WITH_PORTS = ("tcp", "udp", "sctp")
LISTENER_PORT = "ct original proto-dst"
"""A balancer's own firewall sees the port from before the translation"""
ESTABLISHED = "ct state established,related accept"


def serving(frontend: Frontend, healthy: Collection[Probe]) -> list[str]:
    """Return the machines that get new connections."""
    return sorted({probe.machine for probe in [probe for probe in frontend.backends if probe in healthy] or frontend.backends})


def routes(state: CloudState, healthy: Collection[Probe]) -> set[str]:
    """Return the router's routes as `ip route` takes them."""
    forwarding = {instance.nic.ip for instance in state.instances if instance.forwards}
    hops = {cidr: [address] for cidr, address in state.routes.items() if address in forwarding}
    hops |= {cidr: [instance.nic.ip] for instance in state.instances for cidr in instance.aliases}
    hops |= {frontend.address: serving(frontend, healthy) for frontend in state.frontends if frontend.backends and not frontend.port}
    table = {cidr: " ".join(f"nexthop via {hop} dev {BRIDGE} onlink" for hop in addresses) for cidr, addresses in hops.items()}
    return {f"{cidr} {way}" for cidr, way in table.items()} | {f"local {address} dev lo" for address in _own(state)}


def text(layout: Layout, client: str, state: CloudState, healthy: Collection[Probe], internet: Internet = NO_SITES) -> str:
    """Return the table for nft(8). client: its address."""
    machine = layout.address(254)
    to_instances = [f"rt ip nexthop {instance.nic.ip} goto in-{instance.nic.ip}" for instance in state.instances]
    chains = {f"in-{instance.nic.ip}": _firewall(instance.ingress, "saddr", "accept") for instance in state.instances}
    chains |= {f"out-{instance.nic.ip}": _firewall(instance.egress, "daddr", "return") for instance in state.instances}
    chains |= {
        f"balancer-{index}": _firewall(frontend.ingress, "saddr", "return", LISTENER_PORT) for index, frontend in enumerate(state.frontends)
    }
    chains |= {
        "frontends": [*(f"{_original(frontend)} goto balancer-{index}" for index, frontend in enumerate(state.frontends)), "drop"],
        "sources": ["type filter hook prerouting priority raw;", *_source_checks(layout, state)],
        "incoming": ["type nat hook prerouting priority dstnat;", *_destination_nat(state, healthy)],
        "outgoing": ["type nat hook postrouting priority srcnat;", *_source_nat([client, *internet.ranges], state)],
        "probes": ["type filter hook output priority filter;", ESTABLISHED, *to_instances],
        "forward": [
            "type filter hook forward priority filter;",
            ESTABLISHED,
            f"ip saddr {machine} accept",
            f"ip daddr {machine} accept",  # the lab's own tools are no part of the cloud
            *_boundaries(layout, client, state, internet),
            *(f"ether saddr {layout.mac(instance.nic.ip)} jump out-{instance.nic.ip}" for instance in state.instances),
            *_match("ct original ip daddr", [frontend.address for frontend in state.frontends], "jump frontends"),
            *to_instances,
            *_match("ip daddr", state.subnets, "drop"),
        ],
    }
    body = "\n".join(f"chain {name} {{\n" + "\n".join(lines) + "\n}" for name, lines in chains.items())
    return f"table ip {TABLE} {{}}\ndelete table ip {TABLE}\ntable ip {TABLE} {{\n{body}\n}}\n"


def _own(state: CloudState) -> set[str]:
    return {probe.source for frontend in state.frontends for probe in frontend.backends}


def _match(field: str, values: Iterable[str], verdict: str) -> list[str]:
    """Return one rule, or none without values: nft has no empty set."""
    elements = ", ".join(sorted(set(values)))
    return [f"{field} {{ {elements} }} {verdict}"] if elements else []


def _source_checks(layout: Layout, state: CloudState) -> Iterator[str]:
    for instance in state.instances:
        if not instance.forwards:
            own = [instance.nic.ip, *instance.aliases, *instance.guest.local_routes]
            yield from _match(f"ether saddr {layout.mac(instance.nic.ip)} ip saddr !=", own, "drop")


def _boundaries(layout: Layout, client: str, state: CloudState, internet: Internet) -> Iterator[str]:
    """The client, sites and other networks reach only external addresses, and only an instance that has one reaches the first two."""
    public = _public(state)
    private = f"ct original ip daddr != {{ {', '.join(sorted(public))} }} " if public else ""
    networks: dict[str, list[Instance]] = {}
    for instance in state.instances:
        networks.setdefault(instance.network, []).append(instance)
    for network, members in networks.items():
        strangers = [
            client,
            *filter(None, [internet.border]),
            *(instance.nic.ip for instance in state.instances if instance.network != network),
        ]
        senders = f"{private}ether saddr {{ {', '.join(map(layout.mac, strangers))} }}"
        yield from _match(f"{senders} rt ip nexthop", [instance.nic.ip for instance in members], "drop")
    for instance in state.instances:
        others = f"ip saddr != {instance.nic.ip} " if instance.external else ""
        for outside in (client, *internet.ranges):
            yield f"ether saddr {layout.mac(instance.nic.ip)} {others}ip daddr {outside} drop"


def _public(state: CloudState) -> set[str]:
    addresses = {instance.external for instance in state.instances if instance.external}
    return addresses | {frontend.address for frontend in state.frontends if not frontend.is_internal}


def _destination_nat(state: CloudState, healthy: Collection[Probe]) -> Iterator[str]:
    for instance in state.instances:
        if instance.external:
            yield f"ip daddr {instance.external} dnat to {instance.nic.ip}"
    for frontend in state.frontends:
        machines = serving(frontend, healthy) if frontend.port else []
        for left, machine in zip(range(len(machines), 0, -1), machines, strict=True):
            share = f"numgen random mod {left} == 0 " if left > 1 else ""
            yield f"{_original(frontend)} {share}dnat to {machine}:{frontend.port}"


def _source_nat(clients: Sequence[str], state: CloudState) -> Iterator[str]:
    for frontend in state.frontends:
        if frontend.port and not frontend.keeps_client:
            yield f"{_original(frontend)} snat to {frontend.address}"
    outside = [*clients, *(instance.external for instance in state.instances if instance.external)]
    outside += [frontend.address for frontend in state.frontends if frontend.port and not frontend.is_internal]
    for instance in state.instances:
        if instance.external:
            yield from _match(f"ip saddr {instance.nic.ip} ct original ip daddr", outside, f"snat to {instance.external}")


def _original(frontend: Frontend) -> str:
    ports = f" {LISTENER_PORT} {_span(frontend.ports)}" if frontend.protocol in WITH_PORTS else ""
    return f"ct original ip daddr {frontend.address}" + (f" meta l4proto {frontend.protocol}{ports}" if frontend.protocol else "")


def _firewall(rules: Sequence[Rule], peer: str, allowed: str, port: str = "th dport") -> list[str]:
    lines = []
    for rule in rules:
        conditions = [f"meta l4proto {rule.protocol}"] if rule.protocol else []
        if rule.protocol in WITH_PORTS and rule.ports != ALL_PORTS:
            conditions.append(f"{port} {_span(rule.ports)}")
        if rule.destinations:
            conditions.append(f"ip daddr {{ {', '.join(rule.destinations)} }}")
        verdict = " ".join([*conditions, allowed if rule.allows else "drop"])
        lines += _match(f"ip {peer}", [*rule.peers, *rule.balancers], verdict)
        lines += _match("ct original ip daddr", rule.balancers, verdict)
    return [*lines, "drop"]


def _span(ports: tuple[int, int]) -> str:
    return f"{ports[0]}-{ports[1]}" if ports[0] != ports[1] else str(ports[0])

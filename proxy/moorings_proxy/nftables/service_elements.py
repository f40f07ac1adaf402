"""Renders a Service as nftables set and map elements. Pure."""

import hashlib
import struct
from collections.abc import Collection
from dataclasses import dataclass, field
from functools import lru_cache
from ipaddress import collapse_addresses, ip_network
from typing import NamedTuple

from moorings_core.kernel.nftables import goto
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ServiceEntry, ServicePort
from moorings_proxy.endpoint_slots import of_family

from .chains import ANY_ENDPOINT, FOR_AFFINITY, FOR_EXTERNAL_ADDRESSES, FOR_SOURCE_RANGES
from .ruleset import DROP, LOCAL_VIEW, REJECT, Ruleset, affinity_chain, chain_name, port_key, record_affinity_chain

ElementKey = tuple[str, bytes]
"""What one service has as a whole or not at all: ("" or "far_", address . protocol . port), ("np_", protocol . port) or (set, element)."""

MapElements = dict[ElementKey, dict[str, dict[bytes, bytes]]]
"""Owned key -> map -> key -> data."""

View = Collection[bytes]
"""Endpoints as map data, in the order of their slots"""

_port = lru_cache(maxsize=1024)(struct.Struct(">H2x").pack)
_SLOTS = [struct.pack("=I", n) for n in range(256)]
_LOCAL_SLOTS = [struct.pack("=I", LOCAL_VIEW + n) for n in range(256)]


_goto = lru_cache(maxsize=1024)(goto)


class VirtualServer(NamedTuple):
    """A virtual server outside nftables: its protocol, and its endpoints as data (address . port).

    serving: endpoints that keep their datagram flows, also where new ones go elsewhere.
    partial: both lack what another version of the Service has in the same slot.
    """

    protocol: str
    endpoints: frozenset[bytes]
    serving: frozenset[bytes] = frozenset()
    partial: bool = False


@dataclass(slots=True)
class Rendered:
    """What one Service takes in one family. affinity: identity -> (seconds, the endpoints as data). servers: by packet mark."""

    items: MapElements = field(default_factory=dict)
    chains: set[str] = field(default_factory=set)
    affinity: dict[str, tuple[int, frozenset[bytes]]] = field(default_factory=dict)
    servers: dict[int, VirtualServer] = field(default_factory=dict)
    optional_chains: set[str] = field(default_factory=set)
    is_exposed: bool = False


def render(layout: Ruleset, name: Key, entry: ServiceEntry) -> Rendered:
    """Return everything that serves one Service in the layout's family."""
    return Renderer(layout, name, entry).run()


def endpoints_by_address(port: ServicePort) -> dict[str, tuple[Endpoint, ...]]:
    """Return the endpoints behind each address of another node. Nodes behind one NAT can share an address."""
    found: dict[str, tuple[Endpoint, ...]] = {}
    for node in port.node_endpoints:
        for address in node.addresses:
            found[address] = found.get(address, ()) + node.endpoints
    return found


class Renderer:
    """Makes one Service's elements; a backend that chooses endpoints otherwise overrides `serve` and `serve_inside`."""

    def __init__(self, layout: Ruleset, name: Key, entry: ServiceEntry) -> None:
        self.layout, self.name, self.entry = layout, name, entry
        self.out = Rendered()
        self.items = self.out.items

    def run(self) -> Rendered:
        pack, mine, entry = self.layout.address, self.layout.mine, self.entry
        cluster = [pack(a) for a in entry.cluster_ips if mine(a)]
        balanced = [pack(a) for a in entry.load_balancer_ips if mine(a)]
        outer = [pack(a) for a in entry.external_ips if mine(a)] + balanced
        for address in cluster:
            self.member("cluster_ips", address)
        for address in outer:
            self.member("vips", address)
            self.out.optional_chains.update(FOR_EXTERNAL_ADDRESSES)
        for address in balanced:
            self.member("lb_ips", address)
        ranges = self._ranges() if balanced and entry.source_ranges else []
        for port in entry.ports:
            rest = port_key(port.protocol, port.port)
            near, every = self._data(port.local_endpoints), self._every(port)
            for address in cluster:
                self._cluster_ip(address + rest, port, every, near)
            for address in outer:
                self.put("", "external", address + rest)
                self._external("", address + rest, port, every, near)
            if port.node_port and (cluster or outer):
                node_port = port_key(port.protocol, port.node_port)
                self.put("np_", "node_ports", node_port)
                self._external("np_", node_port, port, every, near)
                if entry.external_local:
                    self._other_nodes(node_port, port)
            if ranges:
                for address in balanced:
                    self._firewall(address + rest, ranges)
        return self.out

    def member(self, name: str, key: bytes) -> None:
        """Add an element to a set in which it is a place by itself."""
        self.items[name, key] = {name: {key: b""}}

    def put(self, prefix: str, name: str, key: bytes, data: bytes = b"") -> None:
        """Add the element that a map of addresses and ports (prefix "np_": of NodePorts) has for a key."""
        self.items.setdefault((prefix, key), {}).setdefault(name, {})[key] = data

    def _every(self, port: ServicePort) -> View:
        return self._data(port.endpoints)

    def _data(self, endpoints: Collection[Endpoint]) -> View:
        """Return the endpoints of this family as map data."""
        pack, mine = self.layout.address, of_family(endpoints, six=self.layout.length == 16)
        return [pack(address) + _port(port) for address, port, _ in mine]

    def _cluster_ip(self, key: bytes, port: ServicePort, every: View, near: View) -> None:
        local = self.entry.internal_local
        view = near if local else every
        if view:
            self.serve("", key, port, view, local)
        else:
            self.put("", "none", key, DROP if every else REJECT)

    def _external(self, prefix: str, key: bytes, port: ServicePort, every: View, near: View) -> None:
        """Serve an external address, or (prefix "np_") a NodePort."""
        self.out.is_exposed = True
        if not every and not (near and self.entry.external_local):
            self.put(prefix, prefix + "none", key, REJECT)
            return
        if not self.entry.external_local:
            self.put(prefix, prefix + "masq", key)
            self.serve(prefix, key, port, every, False)
            return
        if prefix:
            self.put(prefix, "np_local", key)
        if near:
            self.serve(prefix, key, port, near, True)
        else:
            self.put(prefix, prefix + "none_ext", key, DROP)
        if every:  # the node and its pods are not bound to this node's endpoints
            self.serve_inside(prefix, key, port, every)

    def _other_nodes(self, node_port: bytes, port: ServicePort) -> None:
        """Lead pods to the endpoints of the node whose NodePort they ask. Left to that node, policies would not see both pods."""
        for address in filter(self.layout.mine, self.entry.own_addresses):
            self.put("far_", "far", self.layout.address(address) + node_port, _goto(ANY_ENDPOINT))
        for address, endpoints in self._by_address(port).items():
            if self.layout.mine(address) and address not in self.entry.own_addresses and (view := self._data(endpoints)):
                key = self.layout.address(address) + node_port
                self._slots("far_", key, view, False)
                verdict = self._verdict("far_", len(view), False)
                if self.entry.affinity:
                    verdict = self._stick("far_", "", key, self.identity(port, address), view, verdict)
                self.put("far_", "far", key, verdict)

    def _by_address(self, port: ServicePort) -> dict[str, tuple[Endpoint, ...]]:
        return endpoints_by_address(port)

    def serve_inside(self, prefix: str, key: bytes, port: ServicePort, view: View) -> None:
        """Let the node and its pods come to all endpoints of an external address whose policy is Local."""
        self._slots(prefix, key, view, False)
        verdict = self._verdict(prefix, len(view), False)
        if self.entry.affinity:
            verdict = self._stick(prefix, "_in", key, self.identity(port, False), view, verdict)
        self.put(prefix, "np_in" if prefix else "svc_in", key, verdict)

    def serve(self, prefix: str, key: bytes, port: ServicePort, view: View, local: bool) -> None:
        """Lead a key of svc (or, prefix "np_", of np) to endpoints; local: they are those of the policy Local."""
        self._slots(prefix, key, view, local)
        verdict = self._verdict(prefix, len(view), local)
        if self.entry.affinity:
            verdict = self._stick(prefix, "", key, self.identity(port, local), view, verdict)
        self.put(prefix, "np" if prefix else "svc", key, verdict)

    def _stick(self, prefix: str, suffix: str, key: bytes, identity: str, view: View, verdict: bytes) -> bytes:
        """Return the verdict that leads a client where it was before, and by the given one where it was nowhere.

        suffix "_in": for pods and the node itself, whose view differs from that of others.
        """
        self.out.affinity[identity] = (self.entry.affinity, frozenset(view))
        self.out.optional_chains.update(FOR_AFFINITY)
        self.put(prefix, f"{prefix}sticky{suffix}", key, verdict)
        self.put(prefix, f"{prefix}remember{suffix}", key, goto(record_affinity_chain(identity)))
        return goto(affinity_chain(identity))

    def _slots(self, prefix: str, key: bytes, view: View, local: bool) -> None:
        slots, first = (_LOCAL_SLOTS, LOCAL_VIEW) if local else (_SLOTS, 0)
        if len(view) > len(slots):
            slots = [struct.pack("=I", first + n) for n in range(len(view))]
        found = self.items.setdefault((prefix, key), {}).setdefault(prefix + "ep", {})
        found.update(zip(map(key.__add__, slots), view))  # noqa: B905  # there are more slots than endpoints

    def _verdict(self, prefix: str, count: int, local: bool) -> bytes:
        name = chain_name(count, prefix=prefix, local=local)
        self.out.chains.add(name)
        return _goto(name)

    def identity(self, port: ServicePort, view: bool | str) -> str:
        """Return a name for one view of a port: what remembers its clients, or chooses for it, is called so.

        view: whether it has only this node's endpoints, or the address of the other node whose endpoints it has.
        """
        text = f"{self.name}:{port.protocol}:{port.port}:{view}"
        return hashlib.sha256(text.encode()).hexdigest()[:16]

    def _ranges(self) -> list[bytes]:
        networks = [ip_network(c.strip(), strict=False) for c in self.entry.source_ranges if self.layout.mine(c)]
        merged = collapse_addresses(networks)  # type: ignore[type-var]  # all of one family
        return [n.network_address.packed + n.broadcast_address.packed for n in merged]

    def _firewall(self, key: bytes, ranges: list[bytes]) -> None:
        self.put("", "fw_on", key)
        self.out.optional_chains.update(FOR_SOURCE_RANGES)
        half = self.layout.length
        self.items["", key]["fw"] = {key + pair[:half] + key + pair[half:]: b"" for pair in ranges}

"""The addresses of all Nodes, at which the pods of this one find NodePorts. Pure."""

from collections import Counter
from dataclasses import replace

from moorings_core.base.addresses import parse_address
from moorings_core.ports.objects import Object, name_of, status_of
from moorings_core.ports.proxy import NodeEndpoints, ServiceEntry, ServicePort

MAX_PER_NODE = 64


def addresses_of(node: Object | None) -> set[str]:
    """Return a Node's valid InternalIPs and ExternalIPs."""
    listed = status_of(node or {}).get("addresses") or ()
    texts = [str(entry.get("address")) for entry in listed if entry.get("type") in ("InternalIP", "ExternalIP")]
    return {str(address) for address in map(parse_address, texts[:MAX_PER_NODE]) if address}


class NodeAddresses:
    """Nodes behind one NAT can share an address."""

    def __init__(self) -> None:
        self._holders = Counter[str]()
        self._by_name: dict[str, tuple[str, ...]] = {}

    def note(self, old: Object | None, new: Object | None) -> bool:
        """Take in a change of a Node; return whether it has other addresses now."""
        before, after = addresses_of(old), addresses_of(new)
        self._holders.update(after - before)
        for address in before - after:
            self._holders[address] -= 1
            if not self._holders[address]:
                del self._holders[address]
        if new:
            self._by_name[name_of(new)] = tuple(sorted(after))
        elif old:
            self._by_name.pop(name_of(old), None)
        return before != after

    def locate(self, entry: ServiceEntry, own_node: str) -> ServiceEntry:
        """Return an entry with the addresses of the nodes that it names."""
        return replace(entry, ports=tuple(map(self._locate_port, entry.ports)), own_addresses=self._by_name.get(own_node, ()))

    def _locate_port(self, port: ServicePort) -> ServicePort:
        located = (NodeEndpoints(node, endpoints, self._by_name.get(node, ())) for node, endpoints, _ in port.node_endpoints)
        return replace(port, node_endpoints=tuple(located))

    def all(self) -> frozenset[str]:
        """Return the addresses that any Node has."""
        return frozenset(self._holders)

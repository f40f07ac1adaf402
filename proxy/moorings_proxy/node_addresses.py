"""The addresses of all Nodes, at which the pods of this one find NodePorts. Pure."""

from collections import Counter

from moorings_core.base.addresses import parse_address
from moorings_core.ports.objects import Object, status_of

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

    def note(self, old: Object | None, new: Object | None) -> bool:
        """Take in a change of a Node; return whether it has other addresses now."""
        before, after = addresses_of(old), addresses_of(new)
        self._holders.update(after - before)
        for address in before - after:
            self._holders[address] -= 1
            if not self._holders[address]:
                del self._holders[address]
        return before != after

    def all(self) -> frozenset[str]:
        """Return the addresses that any Node has."""
        return frozenset(self._holders)

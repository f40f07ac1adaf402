"""The addresses that a Node has in its own network."""

from moorings_core.base.addresses import parse_address
from moorings_core.ports.objects import Object, status_of


def internal_ips(node: Object) -> list[str]:
    """Return a Node's InternalIPs as they are written, in their order."""
    return [str(entry.get("address")) for entry in status_of(node).get("addresses") or () if entry.get("type") == "InternalIP"]


def valid_internal_ips(node: Object) -> list[str]:
    """Return those of a Node's InternalIPs that are valid, in canonical form."""
    return [str(address) for address in map(parse_address, internal_ips(node)) if address]

"""NodeRestriction for WireGuard: a node may not take another's public key or InternalIP.

Peers give a key or an address that two Nodes name to the live one, then to the older one. An older node could therefore cut a younger
one off by its key, or receive what pods send to its address. Upstream has no such check, so it only protects Nodes that have a key.
"""

from moorings_core.base.component_helpers.node_addresses import valid_internal_ips
from moorings_core.base.scheme.warnings.common import quoted
from moorings_core.kubernetes.api.access.node_view import NodeView, wireguard_key
from moorings_core.ports.objects import Object, name_of, status_of


def taken(view: NodeView, new: Object, old: Object) -> str:
    """Return why a node may not write its Node.

    A younger node may name the address of an older one, as it gains nothing. Else two nodes could never exchange their addresses.
    """
    holders = view.indexes.nodes_by_tunnel_claim
    key = wireguard_key(new)
    if key and key != wireguard_key(old):
        for other in holders.find(key):
            if name_of(other) != view.node:
                return f"may not announce the WireGuard key of the node {quoted(name_of(other))}"
    addresses = valid_internal_ips(new)
    for address in addresses if old and addresses != valid_internal_ips(old) else ():
        for other in holders.find(address):
            if _age(old) < _age(other) and _is_live(other):
                return f"may not take the InternalIP {address} of the node {quoted(name_of(other))}"
    return ""


def _age(node: Object) -> tuple[str, str]:
    return node["metadata"].get("creationTimestamp") or "", name_of(node)


def _is_live(node: Object) -> bool:
    conditions = status_of(node).get("conditions") or ()
    return not any((condition.get("type"), condition.get("status")) == ("Ready", "Unknown") for condition in conditions)

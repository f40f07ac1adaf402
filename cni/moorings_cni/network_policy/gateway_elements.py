"""The set elements that say where gateways are: see `gateway_pods`. Pure."""

import struct
from collections.abc import Iterator, Mapping

from moorings_core.kernel.nftables.element_diff import Element
from moorings_core.ports.objects import Key

from . import static_rules
from .element_store import ElementStore
from .model import Pod


class GatewayElements:
    """Elements by the gateway that wants them. Two Nodes may claim one address for a while; the later name then decides."""

    def __init__(self, store: ElementStore) -> None:
        self._store = store
        self._of_gateway: dict[Key, Mapping[Element, bytes]] = {}
        self._claims: dict[Element, dict[Key, bytes]] = {}

    def replace(self, gateway: Key, fresh: Mapping[Element, bytes]) -> None:
        """Set all elements of one gateway."""
        old = self._of_gateway.pop(gateway, {})
        if fresh:
            self._of_gateway[gateway] = fresh
        for element in old.keys() | fresh.keys():
            claims = self._claims.pop(element, {})
            claims.pop(gateway, None)
            if element in fresh:
                claims[gateway] = fresh[element]
            if claims:
                self._claims[element] = claims
            self._store.put(element, claims[max(claims)] if claims else None)


def port_elements(name: str, gateway: Pod, node_address: str) -> Iterator[Element]:
    """Yield `address . port` for each port of a gateway. name: of the set, without the family."""
    version, packed = static_rules.address(node_address)
    for port in gateway.node_ports:
        yield f"{name}{version}", packed + struct.pack(">H2x", port)


def location_elements(gateway: Pod, *, is_own: bool) -> dict[Element, bytes]:
    """Return a gateway's source addresses and, for that of this node, its ports."""
    elements = [(f"gateways{version}", packed) for version, packed in map(static_rules.address, gateway.addresses)]
    if is_own:
        elements += [element for address in gateway.node_addresses for element in port_elements("served", gateway, address)]
    return dict.fromkeys(elements, b"")

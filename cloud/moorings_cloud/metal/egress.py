"""Floating egress addresses: elected and announced like the addresses of Services, and recorded in Leases for the pod network.

The pod network does the rest on every node: it leads a namespace's traffic to the holder and translates it there.
"""

import heapq
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from moorings_core.base.component_helpers.egress_addresses import (
    holder_of,
    lease_metadata,
    lease_owner,
    leased_address,
    parse,
    requested,
    trimmed,
)
from moorings_core.base.component_helpers.node_addresses import valid_internal_ips
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import LEASES, NAMESPACES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, Conflict
from moorings_core.ports.network import EGRESS_HELD
from moorings_core.ports.objects import Object, key_of, labels_of

from .eligibility import is_usable
from .lease_cleaner import PREFIX
from .lease_records import record
from .links import ONLY_BY_SUBNET, Links
from .pools import PoolError, Range, parse_pools, parse_ranges, parsed

RECHECK_SECONDS = 1.0
"""Between a holder's looks at its Lease and its link"""
CONFLICT_SECONDS = 0.05
MAX_OWNERS = 32
"""Namespaces that own one Lease. It is collected only if all of them go at once"""


@dataclass(frozen=True, slots=True)
class EgressSettings:
    """The addresses that may float, and the labels of the nodes that may hold them."""

    ranges: tuple[Range, ...] = ()
    node_labels: Mapping[str, str] = field(default_factory=dict)


def parse_settings(parameters: Mapping[str, Any]) -> EgressSettings:
    """Return the parameters egressAddresses and egressNodeSelector. Raises PoolError."""
    if not parameters.get("egressAddresses"):
        return EgressSettings()
    ranges = parse_ranges("cloud.parameters.egressAddresses", parameters["egressAddresses"])
    if parameters.get("layer2") is False:
        raise PoolError("cloud.parameters.egressAddresses: they are announced by ARP and neighbour discovery, so layer2 must be true")
    for pool in parse_pools(parameters):
        if any(ours.overlaps(theirs) for ours in ranges for theirs in pool.ranges):
            raise PoolError(f"cloud.parameters.egressAddresses: overlaps the pool {pool.name}; use addresses that no Service can get")
    return EgressSettings(ranges, parameters.get("egressNodeSelector") or {})


def fixed_addresses(node: Object | None) -> set[str]:
    """Return the addresses on a node's interfaces. Its kernel answers for them, so they must not float."""
    held = ((node or {}).get("metadata", {}).get("annotations") or {}).get(EGRESS_HELD, "")
    return {*valid_internal_ips(node or {}), *parse(held).addresses}


class EgressAddresses:
    """One node's part. leases: an informer of kube-system's, run by the caller."""

    def __init__(self, client: Client, node: str, settings: EgressSettings, links: Links, leases: Informer, nodes: Informer) -> None:
        self._client = client
        self._node = node
        self._settings = settings
        self._links = links
        self._leases = leases
        self._nodes = nodes
        nodes.add_index("address", fixed_addresses)
        leases.add_index("egress", lambda lease: filter(None, [leased_address(lease)]))
        self.namespaces = Informer(client, NAMESPACES, transform=trimmed)
        self.namespaces.add_index("address", self._floating)
        self._worker = KeyedWorker[str]("egress leases", self._write, most=lambda error: RECHECK_SECONDS)
        self._listed: set[str] = set()
        self._newly_won: set[str] = set()
        self._is_candidate = False
        self.namespaces.on_change(self._namespace_changed)
        nodes.on_change(self._node_changed)
        leases.on_change(self._lease_changed)

    async def run(self) -> None:
        """Keep the Leases until cancelled."""
        await self._worker.run()

    def _lease_changed(self, old: Object | None, new: Object | None) -> None:
        """An earlier process may have left a Lease in this node's name, even for an address that no longer floats."""
        address = leased_address(new or old or {})
        if address and (address in self._listed or holder_of(new) == self._node):
            self._worker.add(address)

    def __contains__(self, address: str) -> bool:
        return address in self._listed

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        """A cordoned node goes on: moving an address would reset its connections, and the other candidates may lack its subnet."""
        was_candidate = self._is_candidate
        self._is_candidate = self._may_hold(self._node)
        changed = fixed_addresses(old) ^ fixed_addresses(new)
        for address in self._listed if was_candidate != self._is_candidate else self._listed & changed:
            self._decide(address)

    def took(self, address: str) -> None:
        """Tell the pod network that this node holds an address."""
        self._newly_won.add(address)
        self._worker.add(address)

    def _floating(self, namespace: Object | None) -> list[str]:
        addresses = parse(requested(namespace)).addresses
        return [address for address in addresses if any(parsed(address) in allowed for allowed in self._settings.ranges)]

    def _namespace_changed(self, old: Object | None, new: Object | None) -> None:
        for address in {*self._floating(old), *self._floating(new)}:
            (self._listed.add if self.namespaces.by_index("address", address) else self._listed.discard)(address)
            self._decide(address)

    def _decide(self, address: str) -> None:
        if self._is_candidate and address in self._listed and not self._nodes.by_index("address", address):
            self._links.want(address, address, (ONLY_BY_SUBNET,))
        else:
            self._links.unwant(address)

    async def _write(self, address: str) -> float | None:
        """Take or release a Lease; return when to look again. Raises ApiError."""
        is_elected = address in self._listed and self._links.holds(address)
        is_held = is_elected and await self._links.has_carrier(address)
        known = next(iter(self._leases.by_index("egress", address)), None)
        holder = holder_of(known)
        if holder == self._node and self._links.is_vacant(address):
            return RECHECK_SECONDS  # after a stall this node may win it again, and a release would reset its connections
        if not is_held or holder == self._node:
            self._newly_won.discard(address)
        elif self._may_hold(holder) and not (address in self._newly_won and self._links.follows(address, holder)):
            return RECHECK_SECONDS  # a successor has the Lease: this node may be cut off from the link, but not from the API
        try:
            if is_held:
                await self._keep(address, known)
            elif known and holder == self._node:
                await self._client.update(LEASES, known | {"spec": known["spec"] | {"holderIdentity": ""}})
        except (AlreadyExists, Conflict):
            return CONFLICT_SECONDS
        return RECHECK_SECONDS if is_elected else None

    async def _keep(self, address: str, known: Object | None) -> None:
        """Have the Lease name this node, and belong to the Namespaces that use it. Raises ApiError."""
        users = heapq.nsmallest(MAX_OWNERS, self.namespaces.by_index("address", address), key=key_of)
        if not users:
            return
        owners = [lease_owner(namespace) for namespace in users]
        if known is None:
            lease = {"apiVersion": LEASES.api_version, "kind": LEASES.kind, "metadata": lease_metadata(PREFIX, address, users[0])}
            await self._client.create(LEASES, lease | {"spec": record(self._node, None)})
        elif holder_of(known) != self._node:
            await self._client.update(LEASES, known | {"spec": record(self._node, known)})
        elif known["metadata"].get("ownerReferences") != owners:
            await self._client.update(LEASES, known | {"metadata": known["metadata"] | {"ownerReferences": owners}})

    def _may_hold(self, name: str) -> bool:
        node = self._nodes.get(name)
        return node is not None and is_usable(node) and self._settings.node_labels.items() <= labels_of(node).items()

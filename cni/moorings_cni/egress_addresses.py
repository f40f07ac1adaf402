"""Egress addresses: the source address that a namespace's pods have outside of the cluster, where a node has that address.

A Namespace's annotation `moorings.dev/egress-addresses` lists addresses, which an administrator has assigned to nodes, one
to a node and IP version: a firewall outside then knows the namespace by them. A node takes the first in the list that is on one
of its links. On a node without any, pods leave with the node's address, as all others do, and a warning is logged.
Connections that exist keep the address that they began with. IPv6 addresses have to be deprecated ones (`ip address add ...
preferred_lft 0`): the kernel could choose them as source address for other traffic otherwise.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from ipaddress import ip_address

from moorings_core.bounded_cache import memoize
from moorings_core.kernel import rtnetlink
from moorings_core.log import get_logger
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.ports.objects import Object

log = get_logger(__name__)
ANNOTATION = EGRESS_ADDRESSES
Sources = dict[str, tuple[str, ...]]
"""Namespace -> at most one address of each IP version."""


def sources(namespaces: Iterable[Object], have: Collection[str]) -> Sources:
    """Return the namespaces' egress addresses on a node with these addresses. Pure, except for warnings, which are logged once."""
    found: Sources = {}
    for namespace in namespaces:
        name, text = namespace["metadata"]["name"], requested(namespace)
        if text:
            mine = {ip_address(a).version: a for a in reversed(_addresses(name, text)) if a in have}
            if mine:
                found[name] = tuple(mine[version] for version in sorted(mine))
            else:
                _warn_once(name, "this node has none of the namespace's egress addresses: pods leave with the node's address")
    return found


def requested(namespace: Object) -> str:
    """Return a namespace's annotation with egress addresses; "" without."""
    return str((namespace["metadata"].get("annotations") or {}).get(ANNOTATION) or "")


def own_addresses() -> set[str]:
    """Return the global addresses of this network namespace's links."""
    with rtnetlink.connect() as connection:
        return {str(entry.address.ip) for entry in connection.addresses() if not entry.scope}


def _addresses(name: str, text: str) -> list[str]:
    found = []
    invalid = ""
    for part in filter(None, (part.strip() for part in text.split(","))):
        try:
            found.append(str(ip_address(part)))
        except ValueError:
            invalid = invalid or part
    if invalid:
        _warn_once(name, f"{ANNOTATION}: {invalid[:60]!r} is not an IP address; expected addresses separated by commas")
    return found


@memoize(4096)
def _warn_once(namespace: str, problem: str) -> None:
    log.warning("egress address not used", namespace=namespace, problem=problem)

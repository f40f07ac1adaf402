"""NodeRestriction for the network: a node's DNS endpoints, the pod CIDRs that it claims, and leader election for load balancers.

Other nodes route packets by these objects, so a node may write only about itself. Upstream's kubelet writes none of them.
"""

import functools
import ipaddress
from collections.abc import Iterable, Mapping

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.component_helpers import egress_addresses
from moorings_core.config import cluster_map
from moorings_core.config.cluster_file import load_text
from moorings_core.config.parameters import declarations
from moorings_core.kubernetes.api.access.node_view import MutableFields, NodeView
from moorings_core.ports import dns
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.network import CLAIMS, RANGES
from moorings_core.ports.objects import Object, annotation_of, owner_references_of, spec_of, status_of, uid_of
from moorings_core.ports.ranges import STANDBY_RANGES

SYSTEM = "kube-system"
ELECTED = "moorings.dev/service"
"""The annotation that names the Service of a Lease"""
LEADING = ("externalIPs", "externalName", "selector", "loadBalancerIP", "healthCheckNodePort")
"""Fields by which a Service could send clients elsewhere than to its ClusterIP and the slices of the nodes"""
LEASE = MutableFields(spec=("holderIdentity", "leaseDurationSeconds", "acquireTime", "renewTime", "leaseTransitions"))


def service(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a Service: whichever node is first creates the one of the cluster's DNS."""
    if operation != "CREATE" or (new["metadata"].get("namespace"), new["metadata"].get("name")) != (dns.NAMESPACE, dns.NAME):
        return f'may only create the Service "{dns.NAMESPACE}/{dns.NAME}"'
    spec = new["spec"]
    wrong = [field for field in LEADING if spec.get(field)]
    wrong += ["type"] if spec.get("type", "ClusterIP") != "ClusterIP" else []
    wrong += ["internalTrafficPolicy"] if spec.get("internalTrafficPolicy") != "Local" else []
    wrong += ["ports"] if {port.get("port") for port in spec.get("ports") or ()} != {dns.PORT} else []
    return f'may not set {", ".join(wrong)} of the Service "{dns.NAMESPACE}/{dns.NAME}"' if wrong else ""


def endpoint_slice(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write an EndpointSlice: its own DNS server has one."""
    metadata, name = (new or old)["metadata"], dns.slice_name(view.node)
    if (metadata.get("namespace"), metadata.get("name")) != (dns.NAMESPACE, name):
        return f'may only write the EndpointSlice "{dns.NAMESPACE}/{name}"'
    if operation == "DELETE":
        return ""
    if (metadata.get("labels") or {}).get(dns.SERVICE_NAME) != dns.NAME:
        return f'may only write endpoints of the Service "{dns.NAMESPACE}/{dns.NAME}"'
    node = view.find("", "nodes", view.node)
    own = {address["address"] for address in status_of(node).get("addresses") or ()}
    for endpoint in new.get("endpoints") or ():
        if endpoint.get("nodeName") != view.node or not set(endpoint.get("addresses") or ()) <= own:
            return "may only write endpoints with nodeName and addresses of the node"
    owners = [(owner["kind"], owner["uid"]) for owner in metadata.get("ownerReferences") or ()]
    return "" if owners == [("Node", (node.get("metadata") or {}).get("uid"))] else "the owner of the EndpointSlice has to be the node"


def config_map(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a ConfigMap: in that of the pod CIDRs it has one key, and removes those of deleted nodes."""
    metadata = (new or old)["metadata"]
    if operation != "UPDATE" or (metadata.get("namespace"), metadata.get("name")) != (SYSTEM, CLAIMS):
        return f'may only update the ConfigMap "{SYSTEM}/{CLAIMS}"'
    given, had = new.get("data") or {}, old.get("data") or {}
    if not MutableFields().covers({**new, "data": None}, {**old, "data": None}):
        return f'may only update the data of the ConfigMap "{SYSTEM}/{CLAIMS}"'
    for name in {*given, *had} - {view.node}:
        if given.get(name) != had.get(name) and (name in given or view.find("", "nodes", name)):
            return f"may not change the pod ranges of the node {name!r}"
    added = _ranges(given.get(view.node)) - _ranges(had.get(view.node))
    return _taken(view, added, {name: text for name, text in had.items() if name != view.node}) if added else ""


def _taken(view: NodeView, added: Iterable[str], others: Mapping[str, str]) -> str:
    """Return why a node can't claim ranges: they have to be within the pod CIDRs, and no other node's."""
    text = (view.find("", "configmaps", cluster_map.NAME, cluster_map.NAMESPACE).get("data") or {}).get(cluster_map.FILE, "")
    whole = [_span(cidr) for cidr in _pod_cidrs(text)]
    known = [span for line in others.values() for span in map(_span, _ranges(line))]
    for cidr in added:
        version, first, last = span = _span(cidr)
        if not any(_is_within(span, part) for part in whole):
            return f"{cidr!r} is not within the cluster's podCIDRs"
        if any(version == other[0] and first <= other[2] and other[1] <= last for other in known):
            return f"{cidr!r} belongs to another node"
    return ""


def announced_ranges(view: NodeView, new: Object, old: Object) -> str:
    """Return the problem of the pod ranges that a Node announces: other nodes route packets for them there."""
    ranges = [_ranges(((each.get("metadata") or {}).get("annotations") or {}).get(RANGES)) for each in (new, old)]
    claims = view.find("", "configmaps", CLAIMS, SYSTEM).get("data") or {}
    unclaimed = ranges[0] - ranges[1] - _ranges(claims.get(view.node))
    if unclaimed:
        return f'has not claimed {", ".join(sorted(unclaimed))} in the ConfigMap "{SYSTEM}/{CLAIMS}"'
    for field in ("podCIDR", "podCIDRs"):
        if spec_of(new).get(field) != spec_of(old).get(field):
            return f"is not allowed to modify spec.{field}"
    if annotation_of(new, STANDBY_RANGES) != (annotation_of(old, STANDBY_RANGES) if old else ""):
        return f"is not allowed to modify the annotation {STANDBY_RANGES}"
    return ""


@functools.cache
def election_prefixes() -> tuple[str, ...]:
    """Return how the names of election Leases begin, for all installed clouds: during a swap, two of them run."""
    return tuple({declared.election_leases for declared in declarations("cloud").values() if declared and declared.election_leases})


def election(view: NodeView, operation: str, new: Object, old: Object) -> str:
    """Return why a node may not write a Lease that elects the node which announces the address of a Service."""
    metadata, holder = (new or old)["metadata"], spec_of(new).get("holderIdentity")
    if operation == "DELETE" or holder not in (None, "", view.node):
        return "may only take and release leases for itself"
    if operation == "UPDATE":
        if _is_owned_by_its_users(view, new):
            old = old | {"metadata": old["metadata"] | {"ownerReferences": metadata["ownerReferences"]}}
        return "" if LEASE.covers(new, old) else "may only update the spec of leases"
    if address := egress_addresses.leased_address(new):
        return _egress_lease(view, address, metadata)
    namespace, _, name = (metadata.get("annotations") or {}).get(ELECTED, "").partition("/")
    found = view.find("", "services", name, namespace)
    if found and metadata.get("name") in (prefix + uid_of(found) for prefix in election_prefixes()):
        return ""
    return f"may only create leases for existing Services, named by the annotation {ELECTED}"


def _is_owned_by_its_users(view: NodeView, lease: Object) -> bool:
    """Whether a Lease is for an egress address, and all its owners are Namespaces that list the address."""
    address, owners = egress_addresses.leased_address(lease), owner_references_of(lease)
    namespaces = (view.find("", "namespaces", owner.get("name")) for owner in owners)
    return bool(address and owners) and all(
        _lists(namespace, address) and owner == egress_addresses.lease_owner(namespace)
        for owner, namespace in zip(owners, namespaces, strict=True)
    )


def _lists(namespace: Object, address: str) -> bool:
    return address in egress_addresses.parse(egress_addresses.requested(namespace)).addresses


def _egress_lease(view: NodeView, address: str, metadata: Object) -> str:
    owner = view.find("", "namespaces", (metadata.get("ownerReferences") or [{}])[0].get("name"))
    if _lists(owner, address):
        for prefix in election_prefixes():
            if all(metadata.get(field) == value for field, value in egress_addresses.lease_metadata(prefix, address, owner).items()):
                return ""
    return "may only create leases for egress addresses that their owner, a Namespace, lists"


def _ranges(text: str | None) -> set[str]:
    return set((text or "").replace(",", " ").split())


@memoize(65536)
def _span(cidr: str) -> tuple[int, int, int]:
    """Return IP version, first and last address; for an invalid range one that overlaps with none."""
    try:
        network = ipaddress.ip_network(cidr)
    except ValueError:
        return 0, 0, 0
    return network.version, int(network.network_address), int(network.broadcast_address)


def _is_within(part: tuple[int, int, int], whole: tuple[int, int, int]) -> bool:
    return part[0] == whole[0] != 0 and whole[1] <= part[1] and part[2] <= whole[2]


@functools.lru_cache(maxsize=2)
def _pod_cidrs(text: str) -> tuple[str, ...]:
    """Return the podCIDRs of a cluster file, none where it cannot be read."""
    try:
        return tuple(load_text(text, "cluster.yaml").network.pod_cidrs)
    except MooringsError:
        return ()

"""Egress addresses in the API: what a Namespace asks for, and the Lease by which a cloud backend tells the pod network who holds one."""

from dataclasses import dataclass
from ipaddress import ip_address

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.limits import MAX_EGRESS_ADDRESSES
from moorings_core.ports.network import EGRESS_ADDRESSES, EGRESS_LEASE
from moorings_core.ports.objects import Object, annotation_of, name_of, spec_of, uid_of

LEASE_NAMESPACE = "kube-system"


@dataclass(frozen=True, slots=True)
class EgressRequest:
    """A parsed annotation: its valid addresses in order, and what is wrong with the rest."""

    addresses: tuple[str, ...] = ()
    problem: str = ""


def requested(namespace: Object | None) -> str:
    """Return a Namespace's annotation; "" without one."""
    return str((((namespace or {}).get("metadata") or {}).get("annotations") or {}).get(EGRESS_ADDRESSES) or "").strip()


@memoize(4096)
def parse(text: str) -> EgressRequest:
    """Parse addresses that are separated by commas or white space."""
    parts = text.replace(",", " ").split()
    if not 0 < len(parts) <= MAX_EGRESS_ADDRESSES:
        return EgressRequest(problem=f"expected 1 to {MAX_EGRESS_ADDRESSES} addresses, got {len(parts)}")
    addresses = {part: _unicast(part) for part in parts}
    invalid = next((part for part, address in addresses.items() if not address), "")
    problem = f"{invalid[:60]!r} is not a unicast IP address" if invalid else ""
    return EgressRequest(tuple(dict.fromkeys(filter(None, addresses.values()))), problem)


def _unicast(text: str) -> str:
    try:
        address = ip_address(text)
    except ValueError:
        return ""
    return "" if "%" in text or address.is_multicast or address.is_unspecified or address.is_loopback else str(address)


def trimmed(namespace: Object) -> Object:
    """Informer transform: keep a Namespace's identity and this annotation."""
    metadata = {name: namespace["metadata"].get(name, "") for name in ("name", "uid", "resourceVersion")}
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata | {"annotations": {EGRESS_ADDRESSES: requested(namespace)}}}


def lease_owner(namespace: Object) -> Object:
    """Return an owner reference. Nodes may not delete Leases, so an address's Lease belongs to the Namespaces that list the address."""
    return {"apiVersion": "v1", "kind": "Namespace", "name": name_of(namespace), "uid": uid_of(namespace)}


def lease_metadata(prefix: str, address: str, namespace: Object) -> Object:
    """Return the metadata of a new Lease for an address that a Namespace lists."""
    return {
        "name": f"{prefix}egress-{ip_address(address).exploded.replace(':', '-')}",
        "namespace": LEASE_NAMESPACE,
        "labels": {EGRESS_LEASE: "true"},
        "annotations": {EGRESS_LEASE: address},
        "ownerReferences": [lease_owner(namespace)],
    }


def leased_address(lease: Object) -> str:
    """Return the address that a Lease is for; "" for any other Lease."""
    return annotation_of(lease, EGRESS_LEASE)


def holder_of(lease: Object | None) -> str:
    """Return the node that a Lease names; "" if it is released."""
    return str(spec_of(lease or {}).get("holderIdentity") or "")

"""Whether a namespace has consented to a reference from another one. Pure. Source: the Gateway API's ReferenceGrant, GEP-709"""

from collections.abc import Iterable

from moorings_core.ports.objects import Key, Object


def grantee(kind: str, namespace: str) -> Object:
    """Return the entry of `spec.from` that stands for a namespace's Ingresses, or for its objects of a kind of the Gateway API."""
    group = "networking.k8s.io" if kind == "Ingress" else "gateway.networking.k8s.io"
    return {"group": group, "kind": kind, "namespace": namespace}


def is_granted(grants: Iterable[Object], origin: Object, kind: str, target: Key) -> bool:
    """Whether one of the grants of the target's namespace lets a `grantee` use an object of the core group."""
    allowed = (entry for grant in grants if origin in grant["spec"]["from"] for entry in grant["spec"]["to"])
    return any(not entry["group"] and entry["kind"] == kind and entry.get("name", target.name) == target.name for entry in allowed)


def service_of_host(host: str) -> Key | None:
    """Return the Service that a host such as NAME.NAMESPACE.svc.cluster.local names."""
    labels = host.split(".")
    return Key(labels[1], labels[0]) if labels[2:3] == ["svc"] else None

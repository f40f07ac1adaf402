"""What Services ask of the load balancer and what they have. Pure.

Users of MetalLB keep their annotations. The only state is in the Services: addresses in the status, and the pools that they came from in an
annotation, as a pool may change and the Service keeps what it has.
"""

from collections.abc import Iterable, Mapping

from moorings_cloud.metal_annotations import ADDRESSES, POOL
from moorings_core.base.addresses import parse_address
from moorings_core.ports.cloud import LoadBalancer, Operation
from moorings_core.ports.objects import Object, key_of, status_of

from .pools import parsed
from .shared_addresses import ports_of, sharing_of

CLASS = "moorings.dev/metal"
ORIGINS = "moorings.dev/allocated-from-pool"
"""Annotation that the controller writes: for each address of the status the pool that it came from, separated by commas"""


def wants_address(service: Object) -> bool:
    """Whether a Service gets its address from this backend, by type and loadBalancerClass."""
    spec = service["spec"]
    return spec.get("type") == "LoadBalancer" and spec.get("loadBalancerClass") in (None, "", CLASS)


def ingress(service: Object) -> tuple[str, ...]:
    """Return the addresses in a Service's status. They become frames and bird's configuration, so what is none is left out."""
    status = status_of(service).get("loadBalancer") or {}
    return tuple(i["ip"] for i in status.get("ingress") or () if parse_address(i.get("ip") or ""))


def is_ours(service: Object) -> bool:
    """Whether a Service asks for addresses, or has some that it no longer asks for."""
    return wants_address(service) or (service["spec"].get("type") != "LoadBalancer" and bool(ingress(service)))


def age(service: Object) -> tuple[str, str]:
    """Return a key that sorts Services from the oldest to the newest."""
    return str(service["metadata"].get("creationTimestamp", "")), str(service["metadata"].get("uid", ""))


def balancer_of(service: Object) -> LoadBalancer:
    """Return what a Service asks for and what it has."""
    metadata, spec = service["metadata"], service["spec"]
    annotations = metadata.get("annotations") or {}
    asked = _first(annotations, ADDRESSES) or spec.get("loadBalancerIP") or ""
    wants = wants_address(service)
    return LoadBalancer(
        service=key_of(service),
        owner=str(metadata.get("uid", "")),
        addresses=ingress(service),
        wanted=tuple(map(_canonical, _listed(asked))),
        families=tuple(spec.get("ipFamilies") or ("IPv4",)) if wants else (),
        prefers=spec.get("ipFamilyPolicy") == "PreferDualStack",
        ports=ports_of(service),
        sharing=sharing_of(service),
        pool=_first(annotations, POOL),
        labels=metadata.get("labels") or {},
        origins=_listed(annotations.get(ORIGINS, "")),
        version=str(metadata.get("resourceVersion", "")),
    )


def _first(annotations: Mapping[str, str], names: Iterable[str]) -> str:
    return next((annotations[name].strip() for name in names if annotations.get(name)), "")


def _canonical(address: str) -> str:
    """Return an address as it is written in statuses; what is none stays, for the message."""
    try:
        return str(parsed(address))
    except ValueError:
        return address


def _listed(text: str) -> tuple[str, ...]:
    return tuple(part.strip() for part in text.split(",") if part.strip())


def plan(desired: Iterable[LoadBalancer], actual: Iterable[LoadBalancer]) -> list[Operation[LoadBalancer]]:
    """Return the changes: addresses given, changed and taken away. A Service whose addresses stay the same needs none."""
    now = {one.service: one for one in actual}
    return [change for one in desired if (change := change_of(one, now.get(one.service))) is not None]


def change_of(desired: LoadBalancer, actual: LoadBalancer | None) -> Operation[LoadBalancer] | None:
    """Return what makes of a Service what it should be, None where it is."""
    had = actual.addresses if actual is not None else ()
    if desired.addresses == had and (actual is None or desired.origins == actual.origins):
        return None
    return Operation("delete" if not desired.addresses else "update" if had else "create", desired)

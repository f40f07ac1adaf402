"""Warnings of Services.

Sources: upstream's pkg/api/service/warnings.go and the strategies of these kinds; the status strategies in upstream's pkg/registry.
"""

from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.warnings.addresses import address, cidr
from moorings_core.ports.objects import Object, annotations_of, status_of

SPEC = Path("spec")
STATUS = Path("status")
HINTS = "service.kubernetes.io/topology-aware-hints"
TOPOLOGY = "service.kubernetes.io/topology-mode"


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a Service."""
    spec, said = new["spec"], []
    if HINTS in annotations_of(new):
        said.append(f"annotation {HINTS} is deprecated, please use {TOPOLOGY} instead")
    headless, external = spec.get("clusterIP") == "None" and spec.get("type") == "ClusterIP", spec.get("type") == "ExternalName"
    if not external:
        said += [
            text for i, ip in enumerate(spec.get("clusterIPs") or ()) if ip != "None" for text in address((SPEC / "clusterIPs").at(i), ip)
        ]
    outside = spec.get("externalIPs") or ()
    if headless:
        ignored = (("loadBalancerIP", spec.get("loadBalancerIP")), ("externalIPs", outside), ("SessionAffinity", _has_affinity(spec)))
        said += [f"spec.{name} is ignored for headless services" for name, given in ignored if given]
    said += [text for i, ip in enumerate(outside) for text in address((SPEC / "externalIPs").at(i), ip)]
    if outside and not headless and not external:
        said.append("spec.externalIPs is deprecated and may no longer be implemented in some clusters")
    if spec.get("loadBalancerIP"):
        said += address(SPEC / "loadBalancerIP", spec["loadBalancerIP"])
    for i, text in enumerate(spec.get("loadBalancerSourceRanges") or ()):
        said += cidr((SPEC / "loadBalancerSourceRanges").at(i), text)
    if external and outside:
        said.append('spec.externalIPs is ignored when spec.type is "ExternalName"')
    if not external and spec.get("externalName"):
        said.append('spec.externalName is ignored when spec.type is not "ExternalName"')
    if spec.get("trafficDistribution") == "PreferClose":
        said.append('spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"')
    return said


def _has_affinity(spec: Object) -> bool:
    return bool(spec.get("sessionAffinity", "None") != "None")


def balanced(new: Object) -> list[str]:
    """Return the warnings about the status of what has a load balancer: a Service or an Ingress."""
    given = (status_of(new).get("loadBalancer") or {}).get("ingress") or ()
    path = STATUS / "loadBalancer" / "ingress"
    return [text for i, each in enumerate(given) if each.get("ip") for text in address(path.at(i), each["ip"])]

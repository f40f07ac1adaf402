"""Shared addresses: several Services with one load balancer address and different ports. Pure.

Two may share an address when they have the same value in the annotation `metallb.io/allow-shared-ip` and no port of a protocol in common,
and when the node that answers for it can serve both: with externalTrafficPolicy Local their namespaces and selectors are equal.
Source: MetalLB's documentation, "IP address sharing".
"""

import json

from moorings_core.ports.objects import Object, annotations_of

ANNOTATIONS = ("metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip")
"""The second is the name of MetalLB before 0.13.10"""


def sharing_of(service: Object) -> tuple[str, ...]:
    """Return what must be equal in two Services that share an address; () where a Service shares with none."""
    annotations = annotations_of(service)
    key = next(filter(None, map(annotations.get, ANNOTATIONS)), None)
    if key is None:
        return ()
    is_local = service["spec"].get("externalTrafficPolicy") == "Local"
    return key, json.dumps(
        [service["metadata"].get("namespace"), service["spec"].get("selector") or {}], sort_keys=True
    ) if is_local else ""


def ports_of(service: Object) -> frozenset[str]:
    """Return protocol/port of each port of a Service."""
    return frozenset(f"{port.get('protocol') or 'TCP'}/{port['port']}" for port in service["spec"].get("ports") or ())

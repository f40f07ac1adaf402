"""The endpoints of Services' ports. Source: discovery.k8s.io/v1 EndpointConditions, KEP-1669"""

from __future__ import annotations

from collections.abc import Sequence

from moorings_core.ports.dns import SERVICE_NAME
from moorings_core.ports.objects import Key, Object
from moorings_gateway.model import Target

Address = tuple[str, int]


def trim_slice(piece: Object) -> Object:
    """Return what is kept of an EndpointSlice."""
    metadata, ready, last = piece["metadata"], [], []
    for endpoint in piece.get("endpoints") or ():
        conditions = endpoint.get("conditions") or {}
        if conditions.get("ready") is not False:
            ready += endpoint["addresses"][:1]
        elif conditions.get("serving") is not False and conditions.get("terminating"):
            last += endpoint["addresses"][:1]
    return {
        "metadata": {name: metadata[name] for name in ("namespace", "name", "resourceVersion")},
        "service": f"{metadata['namespace']}/{(metadata.get('labels') or {}).get(SERVICE_NAME, '')}",
        "family": piece["addressType"],
        "ports": {port.get("name") or "": port["port"] for port in piece.get("ports") or () if port.get("port")},
        "ready": ready,
        "terminating": last,
    }


class Endpoints:
    """Trimmed EndpointSlices by Service."""

    def __init__(self, families: Sequence[str] = ("IPv4", "IPv6")) -> None:
        """families: those that the node has; the first that has endpoints is used, so that a pod with two addresses counts once."""
        self._families = families
        self._slices: dict[str, dict[Key, Object]] = {}
        self._services: dict[Key, str] = {}

    def update(self, key: Key, piece: Object | None) -> set[str]:
        """Replace or remove a slice; return the Services that it concerns."""
        changed = set()
        if before := self._services.pop(key, None):
            changed.add(before)
            del self._slices[before][key]
            if not self._slices[before]:
                del self._slices[before]
        if piece is not None:
            changed.add(piece["service"])
            self._services[key] = piece["service"]
            self._slices.setdefault(piece["service"], {})[key] = piece
        return changed

    def of(self, target: Target) -> set[Address]:
        """Return the ready endpoints of a target; without any, those that still serve while they terminate."""
        slices = [each for each in self._slices.get(target["service"], {}).values() if target["port"] in each["ports"]]
        for state in ("ready", "terminating"):
            for family in self._families:
                if found := {(ip, each["ports"][target["port"]]) for each in slices if each["family"] == family for ip in each[state]}:
                    return found
        return set()

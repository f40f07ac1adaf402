"""The endpoints of Services' ports. Source: discovery.k8s.io/v1 EndpointConditions, KEP-1669"""

from collections.abc import Collection, Iterable, Sequence

from moorings_core.ports.dns import SERVICE_NAME
from moorings_core.ports.objects import Key, Object
from moorings_gateway.model import Target

from .endpoint_counts import STATES, Address, Cursor, EndpointCounts
from .sources import Sources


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
        self.sources = Sources()
        """From which addresses they are to be reached"""
        self._slices: dict[str, dict[Key, Object]] = {}
        self._services: dict[Key, str] = {}
        self._counts: dict[str, dict[str, EndpointCounts]] = {}
        """By Service and port, from the first question on"""

    def update(self, key: Key, piece: Object | None) -> set[str]:
        """Replace or remove a slice; return the Services that it concerns."""
        before, after = self._services.pop(key, None), piece and piece["service"]
        changed = {service for service in (before, after) if service}
        for service in changed:
            self._replace(service, key, piece if service == after else None)
        return changed

    def _replace(self, service: str, key: Key, piece: Object | None) -> None:
        slices = self._slices.setdefault(service, {})
        old = slices.pop(key, None)
        if piece is not None:
            slices[key], self._services[key] = piece, service
        for counts in self._counts.get(service, {}).values():
            counts.replace(old, piece)
        if len(slices) < 2:
            self._counts.pop(service, None)
        if not slices:
            del self._slices[service]

    def counts(self, target: Target) -> EndpointCounts | None:
        """Return the counts of a target; None for a Service of one slice, where they would cost memory and save nothing."""
        slices = self._slices.get(target["service"], {})
        if len(slices) < 2:
            return None
        by_port = self._counts.setdefault(target["service"], {})
        if target["port"] not in by_port:
            by_port[target["port"]] = EndpointCounts(target["port"], self._families, slices.values())
        return by_port[target["port"]]

    def of(self, target: Target) -> set[Address]:
        """Return the ready endpoints of a target; without any, those that still serve while they terminate."""
        slices = [each for each in self._slices.get(target["service"], {}).values() if target["port"] in each["ports"]]
        for state in STATES:
            for family in self._families:
                if found := {(ip, each["ports"][target["port"]]) for each in slices if each["family"] == family for ip in each[state]}:
                    return found
        return set()


class Servers:
    """The endpoints that one backend uses."""

    __slots__ = ("_cursor", "addresses")

    def __init__(self) -> None:
        self.addresses: set[Address] = set()
        self._cursor: Cursor | None = None

    def follow(self, endpoints: Endpoints, target: Target | None) -> tuple[list[Address], list[Address]]:
        """Become `endpoints.of(target)`, or empty without a target; return what has come and what has gone, both sorted."""
        counts, before = endpoints.counts(target) if target else None, self._cursor
        if counts is None:
            self._cursor = None
            return self._become(endpoints.of(target) if target else (), None)
        self._cursor = counts.cursor()
        return self._become(self._cursor.chosen, counts.changed_since(before))

    def _become(self, wanted: Collection[Address], changed: Iterable[Address] | None) -> tuple[list[Address], list[Address]]:
        changed = self.addresses.union(wanted) if changed is None else changed
        differing = sorted(each for each in changed if (each in wanted) != (each in self.addresses))
        self.addresses.symmetric_difference_update(differing)
        return [each for each in differing if each in wanted], [each for each in differing if each not in wanted]

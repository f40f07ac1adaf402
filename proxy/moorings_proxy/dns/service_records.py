"""DNS zone of the cluster domain: records are computed from Services and EndpointSlices at query time.

Source: Kubernetes DNS-Based Service Discovery, schema 1.1.0; RFC 2308 (negative answers), RFC 6604 (codes of aliases), RFC 8020 (nothing
is below a name that does not exist).
"""

import ipaddress
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from socket import AF_INET, AF_INET6, inet_pton
from typing import Protocol

from moorings_core.ports import dns
from moorings_core.ports.kinds import DiscoveryV1EndpointPort, Endpoint, EndpointSlice, Service, ServiceSpec

from . import wire
from .trimmed_objects import cluster_ips
from .wire import AAAA, ANY, CNAME, NOERROR, NS, NXDOMAIN, PTR, SOA, SRV, TXT, A, Record

Network = ipaddress.IPv4Network | ipaddress.IPv6Network
TTL = 5
SCHEMA = bytes([len(dns.SCHEMA_VERSION)]) + dns.SCHEMA_VERSION.encode()
WEIGHT = 100
MAX_TARGETS = 1500
"""SRV records of one answer: more do not fit into a message"""
MAX_ALIASES = 8
"""ExternalNames that name each other and are followed. Source: CoreDNS, plugin/backend_lookup.go, maxCnameChainLength"""
REVERSE = (".in-addr.arpa", ".ip6.arpa")


class Cluster(Protocol):
    """Where objects are looked up."""

    def service(self, namespace: str, name: str) -> Service | None:
        """Return a Service."""

    def slices(self, namespace: str, name: str) -> Iterable[EndpointSlice]:
        """Return the EndpointSlices of a Service."""

    def has_namespace(self, name: str) -> bool:
        """Whether a namespace has services."""

    def by_address(self, address: str) -> Iterable[tuple[Service | None, EndpointSlice | None]]:
        """Return (Service, None) for a ClusterIP and (None, EndpointSlice) for an endpoint's address."""


@dataclass(frozen=True, slots=True)
class LookupResult:
    """An answer: the code and the records; `alias` is a CNAME's target outside the zone that is still to be followed."""

    rcode: int = NOERROR
    answers: Sequence[Record] = ()
    additional: Sequence[Record] = ()
    alias: str = ""

    def is_negative(self, kind: int) -> bool:
        """Whether there is no record of the type asked for, which clients remember by the SOA record."""
        return not self.answers or (self.answers[-1].type == CNAME and kind not in (CNAME, ANY))


@dataclass(frozen=True)
class Zone:
    """The cluster domain. networks: the service and pod CIDRs, whose reverse names are ours alone."""

    domain: str
    cluster: Cluster
    networks: Sequence[Network] = field(default_factory=tuple)
    pod_networks: Sequence[Network] = ()
    """Addresses in them get reverse names only from the namespace of their pod"""

    def lookup(self, name: str, kind: int) -> LookupResult | None:
        """Return the answer, None when the name is not ours. name is in lower case, without the last dot."""
        if name == self.domain:
            return self._apex(kind)
        if name.endswith("." + self.domain):
            return self._inside(name, name[: -len(self.domain) - 1].split("."), kind)
        if name.endswith(REVERSE):
            return self._reverse(name, kind)
        return None

    def soa(self, name: str = "") -> Record:
        """Return the SOA record of a name's zone, part of negative answers. The serial is fixed, as there are no zone transfers."""
        data = wire.pack_soa(f"ns.dns.{self.domain}", f"hostmaster.{self.domain}", 1, TTL)
        zone = next(suffix[1:] for suffix in REVERSE if name.endswith(suffix)) if name.endswith(REVERSE) else self.domain
        return Record(zone, SOA, TTL, data)

    def _apex(self, kind: int) -> LookupResult:
        if kind == SOA:
            return LookupResult(answers=[self.soa()])
        if kind == NS:
            return LookupResult(answers=[Record(self.domain, NS, TTL, wire.pack_name(f"ns.dns.{self.domain}"))])
        return LookupResult()

    def _inside(self, name: str, labels: list[str], kind: int) -> LookupResult:
        *rest, base = labels
        if base == "svc":
            return self._svc(name, rest, kind)
        if base == "pod":
            return self._pod(name, rest, kind)
        if labels == ["dns-version"]:
            return LookupResult(answers=_of(kind, [Record(name, TXT, TTL, SCHEMA)]))
        if labels == ["ns", "dns"] and (service := self.cluster.service(dns.NAMESPACE, dns.NAME)):
            return LookupResult(answers=_of(kind, _addresses(name, cluster_ips(service))))
        return LookupResult() if labels == ["dns"] else LookupResult(NXDOMAIN)

    def _svc(self, name: str, labels: list[str], kind: int) -> LookupResult:
        if not labels:
            return LookupResult()
        namespace = labels[-1]
        if len(labels) == 1:
            return LookupResult() if self.cluster.has_namespace(namespace) else LookupResult(NXDOMAIN)
        service = self.cluster.service(namespace, labels[-2])
        if service is None:
            return LookupResult(NXDOMAIN)
        spec, front = service["spec"], labels[:-2]
        if spec.get("type") == "ExternalName":
            return self._external_name(name, spec, kind) if not front else LookupResult(NXDOMAIN)
        root = f"{labels[-2]}.{namespace}.svc.{self.domain}"
        if cluster_ips(service):
            return self._virtual(name, root, service, front, kind)
        return self._headless(name, root, list(self.cluster.slices(namespace, labels[-2])), front, kind)

    def _external_name(self, name: str, spec: ServiceSpec, kind: int) -> LookupResult:
        """Follow an ExternalName, and those that it names, until it leaves the zone. A circle ends without addresses."""
        aliases: list[Record] = []
        names = {name}
        while True:
            target = str(spec["externalName"]).rstrip(".").lower()
            aliases.append(Record(name, CNAME, TTL, wire.pack_name(target)))
            if kind in (CNAME, ANY) or target in names or len(aliases) == MAX_ALIASES:
                return LookupResult(answers=aliases)
            names.add(target)
            following = self._alias(target)
            if following is None:
                break
            name, spec = target, following
        inside = self.lookup(target, kind)
        return (
            LookupResult(inside.rcode, [*aliases, *inside.answers], inside.additional)
            if inside
            else LookupResult(answers=aliases, alias=target)
        )

    def _alias(self, name: str) -> ServiceSpec | None:
        """Return the spec of the ExternalName that has a name."""
        labels = name.removesuffix(f".svc.{self.domain}").split(".")
        service = self.cluster.service(labels[1], labels[0]) if len(labels) == 2 and name.endswith(f".svc.{self.domain}") else None
        return service["spec"] if service and service["spec"].get("type") == "ExternalName" else None

    def _virtual(self, name: str, root: str, service: Service, front: list[str], kind: int) -> LookupResult:
        addresses = _addresses(root, cluster_ips(service))
        if not front:
            return LookupResult(answers=_of(kind, addresses))
        ports = [p for p in service["spec"].get("ports") or () if p.get("name")]
        found = [
            Record(name, SRV, TTL, wire.pack_srv(int(p["port"]), root, WEIGHT))
            for p in ports
            if front == [f"_{p['name']}".lower(), f"_{p.get('protocol', 'TCP')}".lower()]
        ]
        if found:
            return LookupResult(answers=_of(kind, found), additional=addresses if kind == SRV else ())
        return _empty_protocol(front, (p.get("protocol", "TCP") for p in ports))

    def _headless(self, name: str, root: str, slices: Sequence[EndpointSlice], front: list[str], kind: int) -> LookupResult:
        if not front:
            addresses = dict.fromkeys(address for _, endpoint in _ready(slices) for address in endpoint.get("addresses") or ())
            return LookupResult(answers=_of(kind, _addresses(name, addresses))) if addresses else LookupResult(NXDOMAIN)
        hosts = list(_hosts(slices))
        if len(front) == 1 and not front[0].startswith("_"):
            mine = _unique(r for host, a, _ in hosts if host == front[0] for r in _addresses(name, [a]))
            return LookupResult(answers=_of(kind, mine)) if mine else LookupResult(NXDOMAIN)
        named = [
            (host, address, int(port["port"]))
            for host, address, ports in hosts
            for port in ports
            if 0 < port.get("port", 0) <= 0xFFFF
            if port.get("name") and front == [f"_{port['name']}".lower(), f"_{port.get('protocol', 'TCP')}".lower()]
        ]
        weight = max(WEIGHT // max(len(named), 1), 1)  # a share, as CoreDNS gives it: together they are as much as a virtual address
        del named[MAX_TARGETS:]
        targets = [Record(name, SRV, TTL, wire.pack_srv(port, f"{host}.{root}", weight)) for host, _, port in named]
        glue = [record for host, address, _ in named for record in _addresses(f"{host}.{root}", [address])]
        if targets:
            return LookupResult(answers=_of(kind, _unique(targets)), additional=_unique(glue) if kind == SRV else ())
        return _empty_protocol(front, (p.get("protocol", "TCP") for _, _, ports in hosts for p in ports if p.get("name")))

    def _pod(self, name: str, labels: list[str], kind: int) -> LookupResult:
        if len(labels) < 2:
            return LookupResult()  # addresses are answered for in every namespace, so each of these names has some below it
        text = labels[0]
        try:
            address = ipaddress.ip_address(text.replace("-", "." if text.count("-") == 3 and "--" not in text else ":"))
        except ValueError:
            return LookupResult(NXDOMAIN)
        if len(labels) > 2:
            return LookupResult(NXDOMAIN)
        return LookupResult(answers=_of(kind, _addresses(name, [str(address)])))

    def _reverse(self, name: str, kind: int) -> LookupResult | None:
        asked = _reversed(name)
        if asked is None:
            return None
        ours = any(asked.version == network.version and asked.subnet_of(network) for network in self.networks)  # type: ignore[arg-type]
        if asked.num_addresses > 1:
            return LookupResult() if ours else None
        address, names = asked.network_address, []
        holders = list(self.cluster.by_address(str(address)))
        # A slice of any namespace can list a ClusterIP, but only the Service that was allocated the address may name it.
        for service, piece in [holder for holder in holders if holder[0] is not None] or holders:
            if service is not None:
                metadata = service["metadata"]
                names.append(f"{metadata['name']}.{metadata['namespace']}.svc.{self.domain}")
            elif piece is not None:
                names += self._endpoint_names(piece, str(address))
        if names:
            return LookupResult(answers=_of(kind, [Record(name, PTR, TTL, wire.pack_name(n)) for n in sorted(set(names))]))
        return LookupResult(NXDOMAIN) if ours else None

    def _endpoint_names(self, piece: EndpointSlice, address: str) -> list[str]:
        """Return the names of an endpoint under its service, when that is headless."""
        metadata = piece["metadata"]
        service_name = (metadata.get("labels") or {}).get(dns.SERVICE_NAME, "")
        service = self.cluster.service(metadata["namespace"], service_name)
        if service is None or cluster_ips(service):
            return []
        if any(ipaddress.ip_address(address) in network for network in self.pod_networks) and not _lists_own_pods(service, piece):
            return []
        root = f"{service_name}.{metadata['namespace']}.svc.{self.domain}"
        return [f"{host}.{root}" for host, a, _ in _hosts([piece]) if a == address]


def _lists_own_pods(service: Service, piece: EndpointSlice) -> bool:
    """Whether the controller keeps a slice up to date. The API server guards its label: api/admission/controller_slices.py."""
    return bool(service["spec"].get("selector")) and piece["metadata"]["labels"].get(dns.MANAGED_BY) == dns.SLICE_CONTROLLER


def _hosts(slices: Iterable[EndpointSlice]) -> Iterator[tuple[str, str, Sequence[DiscoveryV1EndpointPort]]]:
    """Yield (host label, address, ports) of every ready endpoint."""
    for piece, endpoint in _ready(slices):
        for address in endpoint.get("addresses") or ():
            host = endpoint.get("hostname") or address.replace(".", "-").replace(":", "-")
            yield str(host).lower(), address, piece.get("ports") or ()


def _ready(slices: Iterable[EndpointSlice]) -> Iterator[tuple[EndpointSlice, Endpoint]]:
    """Yield (slice, endpoint) of every ready endpoint that has addresses."""
    for piece in slices:
        if piece.get("addressType") == "FQDN":
            continue
        for endpoint in piece.get("endpoints") or ():
            if "conditions" not in endpoint or (endpoint["conditions"] or {}).get("ready") is not False:
                yield piece, endpoint


def _addresses(name: str, addresses: Iterable[str]) -> list[Record]:
    # inet_pton, as ipaddress takes six times as long: a Service may have thousands of endpoints.
    return [Record(name, AAAA, TTL, inet_pton(AF_INET6, a)) if ":" in a else Record(name, A, TTL, inet_pton(AF_INET, a)) for a in addresses]


def _of(kind: int, records: Iterable[Record]) -> list[Record]:
    return list(records) if kind == ANY else [r for r in records if r.type == kind]


def _unique(records: Iterable[Record]) -> list[Record]:
    return list(dict.fromkeys(records))


def _empty_protocol(front: list[str], protocols: Iterable[str]) -> LookupResult:
    """A name above existing ones exists without records (RFC 8020)."""
    exists = len(front) == 1 and front[0] in {f"_{protocol}".lower() for protocol in protocols}
    return LookupResult() if exists else LookupResult(NXDOMAIN)


def _reversed(name: str) -> Network | None:
    """Return what a name below in-addr.arpa or ip6.arpa stands for: an address, or the range that all names below it are in."""
    labels = name.split(".")[:-2][::-1]
    count = len(labels)
    if name.endswith(REVERSE[0]):
        text = ".".join([*labels, *["0"] * (4 - count)]) + f"/{8 * count}"
    elif count > 32 or any(len(label) != 1 for label in labels):
        return None
    else:
        digits = "".join(labels).ljust(32, "0")
        text = ":".join(digits[at : at + 4] for at in range(0, 32, 4)) + f"/{4 * count}"
    try:
        return ipaddress.ip_network(text)
    except ValueError:
        return None

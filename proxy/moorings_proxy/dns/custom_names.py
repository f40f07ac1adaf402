"""Static hosts and rewrites, in front of the cluster's zone. Pure.

A rewrite is answered as a CNAME followed by the target's records. Stub resolvers drop records whose owner is neither the question's name
nor reached by a CNAME. Source: RFC 1034, 3.6.2; glibc resolv/nss_dns/dns-host.c.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from ipaddress import ip_address

from moorings_core.base.limits import MAX_DNS_ALIASES
from moorings_core.base.values.dns_patterns import MAX_NAME, WILDCARD, best_match, is_within, rewritten

from . import wire
from .service_records import REVERSE, TTL, LookupResult, Zone
from .wire import AAAA, ANY, CNAME, NXDOMAIN, PTR, SERVFAIL, A, Record


class CustomNames:
    """A `resolver.Authority`. The most specific entry counts, whether it is a host or a rewrite."""

    def __init__(self, zone: Zone, hosts: Mapping[str, Sequence[str]], rewrites: Mapping[str, str]) -> None:
        self._zone = zone
        self._hosts = {name: [ip_address(text) for text in addresses] for name, addresses in hosts.items()}
        self._rewrites = rewrites
        self._patterns = {*hosts, *rewrites}
        self._pointers: dict[str, str] = {}
        for name, addresses in self._hosts.items():
            for address in () if name.startswith(WILDCARD) else addresses:
                self._pointers.setdefault(address.reverse_pointer, name)

    def lookup(self, name: str, kind: int) -> LookupResult | None:
        """Return the answer, None for a name that only other servers know. Rewrites and ExternalNames may lead to each other."""
        aliases: list[Record] = []
        for _ in range(MAX_DNS_ALIASES + 1):
            result = self._step(name, kind)
            if result is None:
                return LookupResult(answers=aliases, alias=name) if aliases else None
            if not result.alias:
                return replace(result, answers=[*aliases, *result.answers]) if aliases else result
            aliases += result.answers
            name = result.alias
        return LookupResult(SERVFAIL)

    def soa(self, name: str = "") -> Record:
        """Return the SOA record for a negative answer. A name outside the cluster's zones is a zone of its own."""
        record = self._zone.soa(name)
        return record if not name or name.endswith(REVERSE) or is_within(name, self._zone.domain) else record._replace(name=name)

    def _step(self, name: str, kind: int) -> LookupResult | None:
        pattern = best_match(self._patterns, name)
        if is_within(name, self._zone.domain) and not is_within(pattern, self._zone.domain):
            pattern = ""  # *.local must not hide cluster.local
        if pattern in self._hosts:
            records = (Record(name, A if address.version == 4 else AAAA, TTL, address.packed) for address in self._hosts[pattern])
            return LookupResult(answers=[record for record in records if kind in (record.type, ANY)])
        if pattern and (target := rewritten(name, pattern, self._rewrites[pattern])):
            if len(target) > MAX_NAME:
                return LookupResult(NXDOMAIN)
            return LookupResult(answers=[Record(name, CNAME, TTL, wire.pack_name(target))], alias="" if kind in (CNAME, ANY) else target)
        result = self._zone.lookup(name, kind)
        if name in self._pointers and (result is None or result.rcode == NXDOMAIN):
            return LookupResult(answers=[Record(name, PTR, TTL, wire.pack_name(self._pointers[name]))] if kind in (PTR, ANY) else [])
        return result

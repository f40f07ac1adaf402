"""DNS resolver: answers from the zone, from upstream, or from both where an ExternalName leads out of the zone.

Source: RFC 1035, 4.1.1 (opcodes, codes), RFC 6891, 6.1.3 (versions), RFC 9619 (one question), RFC 5936, 2.2.1 (refused transfers),
RFC 6604 (codes of aliases).
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import zip_longest
from typing import Protocol

from moorings_core.base.values.dns_patterns import parents
from moorings_core.config.resolv_conf import Upstream

from . import upstream_answers, wire
from .forward import Forwarder, NoUpstreamAnswer
from .round_robin import RotatedAddresses, RotatedTargets, addresses, rotated
from .service_records import LookupResult
from .wire import Query, Record, WireError

# Answers from the zone that are kept in wire format: usually of about 200 bytes with their question
MAX_CACHED_ANSWERS = 8192
READY_BYTES = 4 << 20

MAX_CACHED_NAME = 512
"""Bytes of a question whose answer is kept: longer ones bear options, as padding and cookies are"""


Ready = bytes | RotatedAddresses | RotatedTargets
"""An answer without its id, or what makes one"""


class Authority(Protocol):
    """The names that a resolver answers by itself, as `service_records.Zone` has them."""

    def lookup(self, name: str, kind: int) -> LookupResult | None:
        """Return the answer, None for a name outside of the zone."""

    def soa(self, name: str = "") -> Record:
        """Return the SOA record for a negative answer."""


class StubDomains:
    """Stub domains: names that go to servers of their own, and never to the general upstreams.

    One forwarder, with its cache, for each list of servers.
    """

    def __init__(self) -> None:
        self._by_servers: dict[tuple[Upstream, ...], Forwarder] = {}
        self._by_domain: dict[str, Forwarder] = {}

    def configure(self, domains: Mapping[str, Sequence[Upstream]]) -> None:
        """Use these domains from now on. Servers that stay keep their cache."""
        lists = {tuple(servers) for servers in domains.values()}
        self._by_servers = {servers: self._by_servers.get(servers) or Forwarder(partial(list, servers)) for servers in lists}
        self._by_domain = {domain: self._by_servers[tuple(servers)] for domain, servers in domains.items()}

    @property
    def forwarders(self) -> list[Forwarder]:
        """Those of all domains."""
        return list(self._by_servers.values())

    def forwarder(self, name: str) -> Forwarder | None:
        """Return the forwarder of the longest domain that a name is in."""
        if not self._by_domain:
            return None
        return next((self._by_domain[domain] for domain in (name, *parents(name)) if domain in self._by_domain), None)


class Resolver:
    """Answers from the zone, and from upstream what is not in it. Answers from the zone are kept as bytes until it changes."""

    def __init__(self, zone: Authority, forwarder: Forwarder) -> None:
        self._zone, self._forwarder = zone, forwarder
        self._ready: dict[tuple[bytes, int | None], Ready] = {}
        self._bytes = 0
        self.stub_domains = StubDomains()
        self.counts = dict.fromkeys(("requests", "hits", "forwarded", "failed", "refused"), 0)

    def use_forwarder(self, forwarder: Forwarder) -> None:
        """Send new queries to other upstreams; those on their way end with the old ones."""
        self._forwarder = forwarder

    def use_zone(self, zone: Authority) -> None:
        """Answer from another zone."""
        self._zone = zone
        self.changed()

    def resolved(self) -> list[tuple[str, int]]:
        """Return the names and types that upstream servers have resolved lately. The forwarders take turns, so a sample has all."""
        turns = zip_longest(*(forwarder.resolved() for forwarder in (self._forwarder, *self.stub_domains.forwarders)))
        return [question for turn in turns for question in turn if question]

    async def respond(self, data: bytes) -> bytes:
        """Return the answer to a packet, from wherever it has to come. Raises WireError."""
        answer = self.answer(data)
        return answer if isinstance(answer, bytes) else await self.forward(answer, "")

    def _forwarder_for(self, name: str) -> Forwarder:
        return self.stub_domains.forwarder(name) or self._forwarder

    def changed(self) -> None:
        """Clear cached answers: the zone has changed."""
        self._ready.clear()
        self._bytes = 0

    def answer(self, data: bytes, limit: int | None = None) -> bytes | Query:
        """Return the answer to a packet, or the parsed query when upstream has to be asked. Raises WireError: no answer at all.

        limit: bytes an answer may have; None: as the query says.
        """
        counts, key = self.counts, (data[2:], limit)
        counts["requests"] += 1
        ready = self._ready.get(key)
        if ready is None:
            made = self._answer(data, limit)
            if isinstance(made, Query):
                return made
            ready = made
            self._keep(key, ready)
        else:  # all but the id is as it was for the same packet before
            counts["hits"] += 1
        return data[:2] + (ready if isinstance(ready, bytes) else ready())

    def refuse(self, data: bytes) -> bytes:
        """Return a refusal, which is no longer than the question. Raises WireError: no answer at all."""
        self.counts["refused"] += 1
        if len(data) < 12 or data[2] & 0x80:
            raise WireError("not a query")
        return wire.failure(data, wire.REFUSED)

    def _keep(self, key: tuple[bytes, int | None], ready: Ready) -> None:
        if len(key[0]) > MAX_CACHED_NAME:
            return
        self._bytes += len(key[0]) + len(ready)
        if len(self._ready) >= MAX_CACHED_ANSWERS or self._bytes > READY_BYTES:
            self.changed()
        self._ready[key] = ready

    def _answer(self, data: bytes, limit: int | None) -> Ready | Query:
        """Return an answer without its id, or the query."""
        if len(data) < 12 or data[2] & 0x80:
            raise WireError("not a query")
        if data[2] & 0x78:
            return wire.failure(data, wire.NOTIMP)[2:]
        try:
            query = wire.parse_query(data)
        except WireError:
            return wire.failure(data, wire.FORMERR)[2:]
        if query.version:
            return wire.reply(query, wire.BADVERS)[2:]
        if query.klass != wire.IN or query.type in (wire.AXFR, wire.IXFR):
            return wire.reply(query, wire.REFUSED)[2:]
        found = self._zone.lookup(query.name, query.type)
        if found is None or found.alias:
            return query
        return self._own(query, found, query.size if limit is None else limit)

    def _own(self, query: Query, found: LookupResult, limit: int) -> Ready:
        if addresses(found.answers, (wire.SRV,)) > 1:
            return RotatedTargets(
                lambda records: wire.reply(query, found.rcode, records, (), found.additional, authoritative=True, limit=limit)[2:],
                found.answers,
            )
        negative = (self._zone.soa(query.name),) if found.is_negative(query.type) else ()
        answer = wire.reply(query, found.rcode, found.answers, negative, found.additional, authoritative=True, limit=limit)
        several = addresses(found.answers)
        if several < 2 or negative or found.additional or int.from_bytes(answer[6:8], "big") <= len(found.answers) - several:
            return answer[2:]
        return RotatedAddresses(answer, found.answers, len(wire.pack_opt()) if query.edns else 0)

    async def forward(self, query: Query, client: str, *, tcp: bool = False) -> bytes:
        """Ask upstream; for an alias out of the zone, follow it and put both together."""
        self.counts["forwarded"] += 1
        found = self._zone.lookup(query.name, query.type)
        if found is None:
            answer = await self._forwarder_for(query.name).ask(query, client, tcp=tcp)
        elif found.alias:
            answer = await self._follow(query, found, client, tcp)
        else:  # the Service came after the question
            ready = self._own(query, found, 65535 if tcp else query.size)
            return query.id.to_bytes(2, "big") + (ready if isinstance(ready, bytes) else ready())
        self.counts["failed"] += answer[3] & 15 == wire.SERVFAIL
        return answer

    async def _follow(self, query: Query, found: LookupResult, client: str, tcp: bool) -> bytes:
        """Return the aliases of the zone and what upstream knows of the last one's target."""
        flags = query.flags & ~wire.AUTHENTIC_DATA | wire.RECURSION_DESIRED
        target = replace(query, name=found.alias, question=wire.pack_name(found.alias) + query.question[-4:], flags=flags)
        try:
            answer, age = await self._forwarder_for(target.name).look_up(target, client)
            beyond, authority = (
                [_aged(r, age) for r in upstream_answers.records(answer, part)]
                for part in (upstream_answers.ANSWER, upstream_answers.AUTHORITY)
            )
        except (NoUpstreamAnswer, WireError):
            return wire.reply(query, wire.SERVFAIL)
        if tcp and answer.truncated:
            return wire.reply(query, wire.SERVFAIL)
        limit = 65535 if tcp else query.size
        records, soa = [*found.answers, *rotated(beyond)], [record for record in authority if record.type == wire.SOA]
        return wire.reply(query, answer.rcode, records, soa, authoritative=True, truncated=answer.truncated, limit=limit)


def _aged(record: Record, seconds: int) -> Record:
    return record._replace(ttl=max(record.ttl - seconds, 0))

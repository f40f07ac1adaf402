"""DNS queries of pods and answers of upstream servers: whatever is accepted must give a reply that fits and can be read."""

from contextlib import suppress

import dns.message
import dns.rrset

from moorings_proxy.dns import upstream_answers, wire

RECORDS = {
    "A": ["192.0.2.1", "192.0.2.2"],
    "CNAME": ["b.example.org."],
    "SOA": ["ns.example.org. root.example.org. 1 2 3 4 5"],
    "SRV": ["0 1 80 b.example.org."],
    "NAPTR": ['1 2 "a" "b" "c" b.example.org.'],
    "TXT": [f'"{letter * 250}"' for letter in "abc"],
}


def seeds():
    for kind, values in RECORDS.items():
        query = dns.message.make_query("a.example.org.", kind, use_edns=0, id=1)
        answer = dns.message.make_response(query)
        section = answer.authority if kind == "SOA" else answer.answer
        section.append(dns.rrset.from_text("a.example.org.", 30, "IN", kind, *values))
        yield query.to_wire()
        yield answer.to_wire()


def check(data):
    check_query(data)
    check_answer(data)


def check_query(data):
    try:
        query = wire.parse_query(data)
    except wire.WireError:
        return
    assert wire.parse_query(wire.pack_query(query, 7, edns=True)).name == query.name
    reply = wire.reply(query, wire.NOERROR, [wire.Record(query.name, wire.A, 5, bytes(4))], limit=query.size)
    assert [record.name for record in upstream_answers.records(upstream_answers.read(reply), upstream_answers.ANSWER)] == [query.name]


def check_answer(data):
    try:
        answer = upstream_answers.read(data)
        query = wire.parse_query(bytes(4) + data[4:6] + bytes(6) + data[12:])  # only answers that repeat the question are used
    except wire.WireError:
        return
    reply = upstream_answers.write(answer, query, 1, query.size)
    assert len(reply) <= query.size
    assert upstream_answers.read(answer.data).data == answer.data
    with suppress(wire.WireError):
        wire.reply(query, wire.NOERROR, list(upstream_answers.records(answer, upstream_answers.ANSWER)))
